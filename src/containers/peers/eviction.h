#pragma once
/* Chooses the image that a machine gives up when its disk is short of room. */
#include "containers/image/image-store.h"
#include "containers/peers/holders.h"

/*
 * Of the images that only earlier versions need, and that have at least that fallback: the one with the best fallback, and
 * then the oldest. Returns one of its tags, borrowed from `kept`, or NULL.
 */
const char *eviction_choose(const ImageStore *store, const KeptImages *kept, const Holders *holders, Fallback least);
