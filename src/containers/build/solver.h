#pragma once
/*
 * Builds by BuildKit's rules: it plans (plan.h), gets the images and folders that the plan needs, and does its steps. A step's layer
 * is kept in the store's cache of layers, and only the result becomes an image.
 */
#include "containers/build/internal.h"

extern const BuildDriver solver_driver;
