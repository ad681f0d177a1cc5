#pragma once
/* Forms the ID of a new container. Its first twelve digits are the container's default host name. Pure. */
#include <stdint.h>

#define CONTAINER_ID_LENGTH 64

void container_id_form(const uint8_t secret[static CONTAINER_ID_LENGTH / 2], char id[static CONTAINER_ID_LENGTH + 1]);
