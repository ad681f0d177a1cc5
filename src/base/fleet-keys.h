#pragma once
/*
 * Where fleet keeps its keys in the store, for programs other than fleet. The directory is a setting (etcd_key_prefix), and
 * one store can hold several fleets. So whoever needs fleet's keys looks below the default and below each announced prefix.
 */

#define FLEET_PREFIX_DEFAULT "/_coreos.com/fleet"

/* fleet announces any other prefix as the value of a key in this directory. Slashes at either end of it are optional. */
#define FLEET_PREFIXES_KEY "/_faering/guarded"
