#pragma once
/* The Docker Engine API, versions 1.24 to 1.45: one table of routes over the engine and the image store. */
#include "containers/api/images.h"
#include "containers/buildkit/buildkit.h"
#include "containers/engine/engine.h"
#include "net/http-server.h"

#define API_VERSION "1.45"
#define API_DOCKER_VERSION "26.1.5" /* the release of Docker with that API: installers compare it */
#define API_MINOR_VERSION 45
#define API_VERSION_MIN "1.24"

typedef struct ContainersApi {
        Engine *engine;
        ImagesApi images;
        Buildkit buildkit;
        List waits; /* requests that wait for the end of a container */
} ContainersApi;

/* For an HttpServer whose userdata is the ContainersApi. */
extern const HttpServerOps containers_api_ops;

/* The most bytes of a body that is gathered. */
extern const HttpServerLimits containers_api_limits;
