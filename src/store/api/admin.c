/* What is for the operator besides metrics: /debug/vars, the level of the log. */
#include <jansson.h>
#include <malloc.h>

#include "base/json-write.h"
#include "base/log.h"
#include "base/process-figures.h"
#include "store/api/handlers.h"

/* ---- /debug ---- */

static void write_command_line(JsonWriter *json) {
        _cleanup_buffer_ Buffer words = BUFFER_INIT;
        Slice rest, word;

        json_field_array(json, "cmdline");
        if (process_command_line(&words) == 0 && buffer_length(&words) > 0) {
                rest = (Slice){buffer_data(&words), buffer_length(&words) - 1};
                while (slice_split(&rest, '\0', &word))
                        json_write_string(json, word);
        }
        json_end_array(json);
}

static void write_raft(JsonWriter *json, const StoreStatus *status, const StoreMetrics *metrics) {
        json_field_object(json, "raft.status");
        json_field_hex(json, "id", status->member_id);
        json_field_u64(json, "term", status->raft_term);
        json_field_u64(json, "commit", metrics->committed);
        json_field_u64(json, "applied", metrics->applied);
        json_field_hex(json, "lead", status->leader_id);
        json_field_string(json, "raftState", status->leader_id == status->member_id ? "StateLeader" : "StateFollower");
        json_end_object(json);
}

void debug_vars_handle(Api *api, HttpRequest *request, Slice path) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);
        StoreStatus status = api_status(api);
        struct mallinfo2 memory = mallinfo2();
        ProcessFigures figures;
        StoreMetrics metrics;

        (void)path;
        if (!api_allow_method(request, "GET"))
                return;
        api->backend->metrics(api->userdata, &metrics);
        process_figures(&figures);
        json_begin_object(&json);
        write_command_line(&json);
        json_field_u64(&json, "file_descriptor_limit", figures.max_files);
        json_field_object(&json, "memstats");
        json_field_u64(&json, "Alloc", memory.uordblks + memory.hblkhd);
        json_field_u64(&json, "Sys", memory.arena + memory.hblkhd);
        json_field_u64(&json, "HeapAlloc", memory.uordblks + memory.hblkhd);
        json_field_u64(&json, "HeapIdle", memory.fordblks);
        json_end_object(&json);
        write_raft(&json, &status, &metrics);
        json_end_object(&json);
        (void)buffer_append_byte(&body, '\n');
        if (buffer_failed(&body))
                api_respond_no_memory(request);
        else
                api_respond(request, 200, "application/json; charset=utf-8", NULL,
                            buffer_slice(&body));
}

void debug_pprof_handle(Api *api, HttpRequest *request, Slice path) {
        (void)api;
        (void)path;
        api_respond_text(
                request, 404, NULL,
                "404 page not found: this server keeps no Go profiles; /metrics and /debug/vars have its figures");
}

/* ---- /config/local/log ---- */

/* False: no such level. */
static bool parse_level(const char *name, LogLevel *ret_level) {
        static const struct {
                const char *names[3];
                LogLevel level;
        } levels[] = {
                {{"CRITICAL", "C", "C"}, LOG_LEVEL_ERROR},  {{"ERROR", "0", "E"}, LOG_LEVEL_ERROR},
                {{"WARNING", "1", "W"}, LOG_LEVEL_WARNING}, {{"NOTICE", "2", "N"}, LOG_LEVEL_INFO},
                {{"INFO", "3", "I"}, LOG_LEVEL_INFO},       {{"DEBUG", "4", "D"}, LOG_LEVEL_DEBUG},
                {{"TRACE", "5", "T"}, LOG_LEVEL_DEBUG},
        };

        for (size_t i = 0; i < ARRAY_SIZE(levels); i++)
                for (size_t k = 0; k < ARRAY_SIZE(levels[i].names); k++)
                        if (strcasecmp(levels[i].names[k], name) == 0) {
                                *ret_level = levels[i].level;
                                return true;
                        }
        return false;
}

void config_log_handle(Api *api, HttpRequest *request, Slice path) {
        Slice body = http_request_body(request);
        _cleanup_free_ char *message = NULL;
        const char *key, *name = "";
        json_t *root, *value;
        LogLevel level;

        (void)api;
        (void)path;
        if (!api_allow_method(request, "PUT"))
                return;
        root = json_loadb(body.data ?: "", body.length, JSON_DISABLE_EOF_CHECK, NULL);
        json_object_foreach(root, key, value) {
                if (strcasecmp(key, "Level") == 0)
                        name = json_is_string(value) ? json_string_value(value) : NULL;
        }
        if (!json_is_object(root) || !name)
                api_respond_message(request, 400, NULL, "Invalid json body");
        else if (parse_level(name, &level)) {
                log_set_level(level);
                api_respond(request, 204, NULL, NULL, (Slice){"", 0});
        } else {
                message = str_printf("Invalid log level %s", name);
                api_respond_message(request, 400, NULL, message ?: "Invalid log level");
        }
        json_decref(root);
}
