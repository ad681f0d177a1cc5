/* /faering/starts: fleet's agent asks whether this machine can start containers (docs/formats/illness.md). */
#include "base/json-write.h"
#include "containers/api/handlers.h"

void api_starts_get(ContainersApi *api, HttpRequest *request, const char *argument) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        (void)argument;
        json_begin_object(&json);
        json_field_string(&json, "problem", start_trial_problem(api->engine));
        json_end_object(&json);
        api_respond_json(request, 200, &text);
}
