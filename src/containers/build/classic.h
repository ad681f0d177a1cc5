#pragma once
/*
 * The classic builder: it does every instruction up to the target stage, in the order of the file. Each makes an image of its own,
 * which the next build finds again when it has the same step on the same image.
 */
#include "containers/build/internal.h"

extern const BuildDriver classic_driver;
