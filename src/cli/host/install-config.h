#pragma once
/* Reads the cloud-config for the new machine, and checks it as that machine's first boot will see it. */
#include "base/buffer.h"
#include "base/error.h"

/* Appends the user-data of a file or URL, unpacked and as UTF-8. */
int install_config_read(const char *source, Buffer *to, Error *error);

/* Prints all findings. Fails if a part could not be applied, or if nobody could log in. */
int install_config_check(const char *program, Slice user_data, bool has_cloud_drive, Error *error);
