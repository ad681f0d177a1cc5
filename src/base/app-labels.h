#pragma once
/* What "faering deploy" and the container engine agree on (docs/formats/applications.md). */

/* The label of an application's containers and networks. Its value is the application's name. */
#define APPLICATION_LABEL "faering.application"

/* Images of this registry exist only on the cluster's machines. */
#define APPLICATION_REGISTRY "faering.invalid"
