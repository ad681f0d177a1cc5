#pragma once
/* What "faering deploy" and the container engine agree on (docs/formats/applications.md). */

/* The label of an application's containers and networks. Its value is the application's name. */
#define APPLICATION_LABEL "faering.application"

/* The label of a container with its instance's host name, which it has unless its Compose file gives it another. */
#define APPLICATION_HOST_LABEL "faering.host-name"

/* The label of a network with the number of the range that it should get. No two applications have the same, so an address
 * that was meant for one never leads to another, on whichever machine. */
#define APPLICATION_RANGE_LABEL "faering.range"

/* The label of a container of "faering app run" that runs a database server on its service's files. */
#define APPLICATION_SERVER_LABEL "faering.database-server"

/* In the text of a unit, this is followed by the name of the application that the unit belongs to. */
#define APPLICATION_UNIT_MARK "\n[X-Faering]\nApplication="

/* In the log of an application's unit, this follows the number of the container's lines that were not copied there. */
#define APPLICATION_LOG_GAP " lines are left out here, because the container wrote too much for the machine's journal"

/* The directory of the store that has the heads, versions and locks of all applications. */
#define APPLICATION_RECORDS "/_faering/applications"

/* Images of this registry exist only on the cluster's machines. */
#define APPLICATION_REGISTRY "faering.invalid"

/* How the tags begin by which applications hold their images. The rest is "APP.DIGITS". For an image that a deploy
 * is building it is "APP.building", and for one that it has pulled to build on "APP.base-DIGITS". */
#define APPLICATION_TAG_PREFIX APPLICATION_REGISTRY "/app:"
#define APPLICATION_BASE_TAG "base-"

/* In the description of an image that is asked for with "?lent=1", this says whether a deploy has given that name. */
#define APPLICATION_LENT_MEMBER "NamedByDeploy"

/* Ends the refusal of an image for a deploy key. It takes the application and the repository. */
#define APPLICATION_IMAGE_ADVICE                                                                                       \
        "A deploy key may use only images that their registry serves without a log-in, unless an administrator has "   \
        "run \"faering app allow %s KEY --image %s\""

/* The directory of the store in which each engine that serves images says which of the applications' it has. */
#define APPLICATION_IMAGE_HOLDERS "/_faering/containers/holders"

/* The code in the last line of a pull with ?spare=1 if the disk has no room for that image. */
enum { APPLICATION_IMAGE_NO_ROOM = 507 };

/* How often an engine renews that key, and the one with its address. */
enum { APPLICATION_ANNOUNCE_SEC = 20 };

/* The highest number of an instance. The units of "faering app run" have higher ones. */
enum { APPLICATION_REPLICAS_MAX = 1000 };
