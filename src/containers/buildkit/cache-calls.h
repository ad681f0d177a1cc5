#pragma once
/* docker buildx du and docker buildx prune. */
#include "containers/engine/engine.h"
#include "net/grpc/connection.h"

/* `message` is the request. */
void buildkit_disk_usage(Engine *engine, GrpcCall *call, Slice message);
void buildkit_prune(Engine *engine, GrpcCall *call, Slice message);
