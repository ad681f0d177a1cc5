#pragma once
/* The files and units that make a machine one of its cluster (docs/formats/cluster-machines.md). */

#define MACHINE_FOLDER "/etc/faering/cluster"
#define MACHINE_AUTHORITY MACHINE_FOLDER "/ca.pem"
#define MACHINE_AUTHORITY_KEY MACHINE_FOLDER "/ca-key.pem"
#define MACHINE_CERTIFICATE MACHINE_FOLDER "/machine.pem" /* written last: with it the machine belongs to a cluster */
#define MACHINE_KEY MACHINE_FOLDER "/machine-key.pem"
#define MACHINE_ROSTER MACHINE_FOLDER "/machines.json"
#define MACHINE_HARDWARE MACHINE_FOLDER "/hardware"
#define MACHINE_REFUSED MACHINE_FOLDER "/refused" /* why the others do not accept this machine any more */

/* The store reads lines of "MEMBER-ID URL" here, and dials such a member at that URL as well, also one
 * that has joined while this machine was off. */
#define MACHINE_MOVED MACHINE_FOLDER "/moved"

/* The command that has begun to change this machine and has not ended. */
#define MACHINE_UNFINISHED "/etc/faering/unfinished"

#define MACHINE_STORE_SETTINGS "/etc/faering/store.env"
#define MACHINE_FLEET_SETTINGS "/etc/faering/fleet.env"
#define MACHINE_JOIN_SETTINGS "/etc/faering/join.env"
#define MACHINE_ENGINE_SETTINGS MACHINE_FOLDER "/containers.env"
#define MACHINE_OWN_ENGINE_SETTINGS "/etc/faering/containers.env" /* stays when the machine leaves */

/* While it exists, the store starts with --force-new-cluster and serves only RECOVERY_SOCKET. */
#define MACHINE_RECOVERY_SETTINGS MACHINE_FOLDER "/recover.env"

#define MACHINE_STORE_DATA "/var/lib/faering/store"
#define MACHINE_PROXY_DATA MACHINE_STORE_DATA "/proxy"   /* all that a worker has there: the members that it saw last */
#define MACHINE_SET_ASIDE "/var/lib/faering/store.left-" /* a number follows */

#define MACHINE_FLEET_DATA "/var/lib/faering/fleet"
#define MACHINE_FILES_KEYS MACHINE_FLEET_DATA "/files-keys" /* of the sealed files; only voters have it */

#define MACHINE_ID "/etc/machine-id"
#define MACHINE_HELD "/run/faering/held" /* keeper_check() has kept a daemon from starting */

#define MACHINE_STORE_UNIT "faering-store.service"
#define MACHINE_FLEET_UNIT "faering-fleet.service"
#define MACHINE_ENGINE_UNIT "faering-containers.service"
#define MACHINE_JOIN_UNIT "faering-join.service"
#define MACHINE_KEEPER_UNIT "faering-keeper.service"     /* runs keeper_round(). It is transient */
#define MACHINE_ASSEMBLE_UNIT "faering-assemble.service" /* starts at a boot, and ends by itself */
