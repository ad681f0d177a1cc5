#pragma once
/* The files of a machine that stands ready to take guarded groups over (docs/formats/copies.md). */

/* In fleet's directory of copies. It exists only while the machine stands ready for some group. */
#define STANDBY_FOLDER ".ready"

/* A JSON array of the images that those groups need. The container engine spares them in a prune. */
#define STANDBY_IMAGES_PATH "/run/faering/standby-images.json"
