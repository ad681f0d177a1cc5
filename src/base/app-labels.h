#pragma once
/* What "faering deploy" and the container engine agree on (docs/formats/applications.md). */

/* The label of an application's containers and networks. Its value is the application's name. */
#define APPLICATION_LABEL "faering.application"

/* The label of a network with the number of the range that it should get. No two applications have the same, so an address
 * that was meant for one never leads to another, on whichever machine. */
#define APPLICATION_RANGE_LABEL "faering.range"

/* The directory of the store that has the heads, versions and locks of all applications. */
#define APPLICATION_RECORDS "/_faering/applications"

/* Images of this registry exist only on the cluster's machines. */
#define APPLICATION_REGISTRY "faering.invalid"
