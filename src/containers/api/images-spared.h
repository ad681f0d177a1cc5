#pragma once
/* Finds out which images of this machine the applications of the cluster still need, so that a prune spares them. */
#include "containers/api/images.h"

/* `warning` is empty, unless images are spared only because the store has not answered. */
typedef void (*ImagesMarked)(ImagesApi *api, HttpRequest *request, const Error *warning);

/* Asks the store, sets `is_spared` of every image, and then calls `done`, which answers the request. That may happen within
 * this call. If the client goes away first, `done` is not called. */
void images_mark_spared(ImagesApi *api, HttpRequest *request, ImagesMarked done);
