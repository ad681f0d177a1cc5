#pragma once
/*
 * Build arguments: what --build-arg gives, and which of it a Dockerfile's ARG lets in. Before the first FROM they are for all FROM;
 * in a stage for what follows there. Pure.
 */
#include "base/error.h"
#include "base/str.h"

/* Lists hold "NAME=value", or "NAME" of one without a value. */
typedef struct BuildArguments {
        const StringList *given; /* by --build-arg; borrowed */
        StringList first;        /* before the first FROM */
        StringList used;         /* names that any ARG has said */
} BuildArguments;

void build_arguments_deinit(BuildArguments *arguments);

/* Adds BUILDPLATFORM, TARGETARCH and their like, for stages that compile for another machine. `platform` NULL: this machine's. */
int build_arguments_add_platforms(BuildArguments *arguments, const char *platform, Error *error);

/* "NAME=value" of the last entry with the name of `text`, or "NAME"; NULL: there is none. */
const char *variables_find(const StringList *list, const char *text);

/* What an ARG "NAME=default" or "NAME" comes to: "NAME=value", or NULL without a value. */
const char *build_arguments_resolve(const BuildArguments *arguments, const char *text);

/* Adds "NAME=value" for each of the ARGs in `said` that has a value. */
int build_arguments_values(const BuildArguments *arguments, const StringList *said, StringList *ret);

/* Adds HTTP_PROXY and its like, which need no ARG. BuildKit sets each that was given in upper and in lower case. */
int build_arguments_proxies(const BuildArguments *arguments, StringList *ret);

/* The classic builder acts as if each stage had an ARG for each of them. */
int build_arguments_classic_proxies(const BuildArguments *arguments, StringList *ret);

/* Adds the names that were given, but that no ARG has said. */
int build_arguments_unused(const BuildArguments *arguments, StringList *ret);
