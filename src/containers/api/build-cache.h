#pragma once
/* The build cache in Docker's API. */
#include "base/json-write.h"
#include "containers/build/cache-records.h"

/* The members "BuildCache" and "BuilderSize" of GET /system/df. */
void build_cache_write_usage(JsonWriter *json, const CacheRecords *records);
