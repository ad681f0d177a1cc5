#pragma once
/* What fleet, faering-copy and the container engine agree on about recoveries (docs/formats/copies.md). */

/* In fleet's directory of copies. It exists only while the machine stands ready for some group. */
#define STANDBY_FOLDER ".ready"

/* A JSON array of the images that those groups need. The container engine spares them in a prune. */
#define STANDBY_IMAGES_PATH "/run/faering/standby-images.json"

/* Beside a volume's _data: a lost home came back with these files, and has not set them aside yet. A prune spares them. */
#define VOLUME_OLD_DATA_FILE "old-data"
