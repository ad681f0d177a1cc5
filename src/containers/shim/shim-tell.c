/* Queues frames for the shim's clients. shim-clients.c sends them. */
#include "containers/shim/shim.h"

void shim_tell(ShimClient *client, ShimFrame type, const void *payload, size_t length) {
        uint8_t header[SHIM_FRAME_HEADER];

        shim_frame_header(header, (uint8_t)type, (uint32_t)length);
        (void)buffer_append(&client->output, header, sizeof(header));
        (void)buffer_append(&client->output, payload, length);
}

void shim_tell_engine(Shim *shim, ShimFrame type, const void *payload, size_t length) {
        for (size_t i = 0; i < shim->n_clients; i++)
                if (shim->clients[i].fd >= 0 && shim->clients[i].control)
                        shim_tell(&shim->clients[i], type, payload, length);
}

void shim_tell_u32(Shim *shim, ShimFrame type, uint32_t value) {
        const uint8_t bytes[] = {(uint8_t)(value >> 24), (uint8_t)(value >> 16), (uint8_t)(value >> 8), (uint8_t)value};

        shim_tell_engine(shim, type, bytes, sizeof(bytes));
}

bool shim_output_is_stuck(const Shim *shim) {
        for (size_t i = 0; i < shim->n_clients; i++)
                if (shim->clients[i].fd >= 0 && buffer_length(&shim->clients[i].output) > SHIM_CLIENT_OUTPUT_MAX)
                        return true;
        return false;
}

bool shim_has_engine(const Shim *shim) {
        for (size_t i = 0; i < shim->n_clients; i++)
                if (shim->clients[i].fd >= 0 && shim->clients[i].control)
                        return true;
        return false;
}
