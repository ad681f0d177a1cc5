#pragma once
/* Gets manifests and files from the update server. Nothing that it returns is unverified. */
#include "host/update/rules/manifest.h"
#include "host/update/settings.h"

/* The manifest of that version for this machine's architecture; 0: of the newest. */
int download_manifest(const UpdateSettings *settings, uint64_t version, Manifest *ret, Error *error);

/* Puts the file into `folder`. It has no name there until size and sum are found right. */
int download_image_file(const UpdateSettings *settings, const ManifestFile *file, const char *folder, Error *error);
