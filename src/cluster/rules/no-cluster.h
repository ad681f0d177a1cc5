#pragma once
/* What every command says on a computer without a cluster. "this " or "This " comes before it. */
#define NO_CLUSTER_WORDS                                                                                               \
        "machine belongs to no cluster: \"faering cluster init\" creates one, \"faering cluster join\" joins one, "    \
        "and \"faering context add\" manages one from here"
