/* GET /containers/ID/stats: a sample each second, or one. */
#include <stdio.h>
#include <unistd.h>

#include "containers/api/handlers.h"
#include "containers/engine/usage.h"

enum { SAMPLE_MSEC = 1000 };

typedef struct StatsStream {
        HttpRequest *request; /* NULL: over */
        Engine *engine;
        char id[CONTAINER_ID_LENGTH + 1];
        bool is_stream;
        Usage before;
        uv_timer_t timer;
} StatsStream;

/* ---- JSON ---- */

static void write_cpu(JsonWriter *json, const char *key, const Usage *usage) {
        json_field_object(json, key);
        json_field_object(json, "cpu_usage");
        json_field_u64(json, "total_usage", usage->cpu);
        json_field_u64(json, "usage_in_kernelmode", usage->cpu_kernel);
        json_field_u64(json, "usage_in_usermode", usage->cpu_user);
        json_end_object(json);
        if (usage->cpu_system > 0) {
                json_field_u64(json, "system_cpu_usage", usage->cpu_system);
                json_field_i64(json, "online_cpus", sysconf(_SC_NPROCESSORS_ONLN));
        }
        json_field_object(json, "throttling_data");
        json_field_u64(json, "periods", usage->periods);
        json_field_u64(json, "throttled_periods", usage->throttled_periods);
        json_field_u64(json, "throttled_time", usage->throttled);
        json_end_object(json);
        json_end_object(json);
}

static void write_memory(JsonWriter *json, const Usage *usage) {
        Slice rest = slice_from(usage->memory_details ?: ""), line, name;

        json_field_object(json, "memory_stats");
        if (usage->memory_limit > 0) {
                json_field_u64(json, "usage", usage->memory);
                if (usage->memory_most > 0)
                        json_field_u64(json, "max_usage", usage->memory_most);
                json_field_u64(json, "limit", usage->memory_limit);
                json_field_object(json, "stats");
                while (rest.length > 0 && slice_split(&rest, '\n', &line)) {
                        _cleanup_free_ char *key = slice_split(&line, ' ', &name) ? slice_dup(name) : NULL;
                        uint64_t value;

                        if (key && line.data && str_parse_u64(line, UINT64_MAX, &value) >= 0)
                                json_field_u64(json, key, value);
                }
                json_end_object(json);
        }
        json_end_object(json);
}

static void write_disk_row(JsonWriter *json, const char *operation, uint64_t value) {
        json_begin_object(json);
        json_field_u64(json, "major", 0);
        json_field_u64(json, "minor", 0);
        json_field_string(json, "op", operation);
        json_field_u64(json, "value", value);
        json_end_object(json);
}

static void write_disks(JsonWriter *json, const Usage *usage) {
        json_field_object(json, "blkio_stats");
        json_field_array(json, "io_service_bytes_recursive");
        write_disk_row(json, "read", usage->read);
        write_disk_row(json, "write", usage->written);
        json_end_array(json);
        json_end_object(json);
}

static void write_networks(JsonWriter *json, const Usage *usage) {
        static const char *const names[] = {"bytes", "packets", "errors", "dropped"};

        json_field_object(json, "networks");
        for (size_t i = 0; i < usage->n_networks; i++) {
                const UsageNetwork *network = &usage->networks[i];

                json_field_object(json, network->name);
                for (size_t k = 0; k < ARRAY_SIZE(names); k++) {
                        char key[16];

                        (void)snprintf(key, sizeof(key), "rx_%s", names[k]);
                        json_field_u64(json, key, network->received[k]);
                        (void)snprintf(key, sizeof(key), "tx_%s", names[k]);
                        json_field_u64(json, key, network->sent[k]);
                }
                json_end_object(json);
        }
        json_end_object(json);
}

static void write_sample(Buffer *text, const Container *container, const Usage *before, const Usage *now) {
        _cleanup_free_ char *name = str_printf("/%s", container->name);
        JsonWriter json = json_writer(text);
        char time[40];

        json_begin_object(&json);
        api_format_time(now->at, time);
        json_field_string(&json, "read", time);
        api_format_time(before->at, time);
        json_field_string(&json, "preread", time);
        json_field_object(&json, "pids_stats");
        if (now->pids > 0)
                json_field_u64(&json, "current", now->pids);
        if (now->pids_limit > 0)
                json_field_u64(&json, "limit", now->pids_limit);
        json_end_object(&json);
        write_disks(&json, now);
        json_field_u64(&json, "num_procs", 0);
        json_field_object(&json, "storage_stats");
        json_end_object(&json);
        write_cpu(&json, "cpu_stats", now);
        write_cpu(&json, "precpu_stats", before);
        write_memory(&json, now);
        json_field_string(&json, "name", name ?: "");
        json_field_string(&json, "id", container->id);
        write_networks(&json, now);
        json_end_object(&json);
        (void)buffer_append_byte(text, '\n');
}

/* ---- streams ---- */

static void on_closed(uv_handle_t *handle) {
        StatsStream *stream = handle->data;

        usage_deinit(&stream->before);
        free(stream);
}

static void stats_end(StatsStream *stream) {
        stream->request = NULL;
        uv_close((uv_handle_t *)&stream->timer, on_closed);
}

static void on_gone(HttpRequest *request) {
        stats_end(http_request_data(request));
}

static void finish(StatsStream *stream) {
        HttpRequest *request = stream->request;

        http_request_set_gone(request, NULL, false);
        stats_end(stream);
        http_respond_end(request);
}

static void on_timer(uv_timer_t *timer) {
        StatsStream *stream = timer->data;
        Container *container = map_get(&stream->engine->by_id, slice_from(stream->id));
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Usage now;

        if (!stream->request)
                return;
        if (!container) {
                finish(stream);
                return;
        }
        container_usage_read(container, &now);
        write_sample(&text, container, &stream->before, &now);
        usage_deinit(&stream->before);
        stream->before = now;
        if (http_respond_write(stream->request, buffer_slice(&text)) >= 0 && stream->request && !stream->is_stream)
                finish(stream);
}

void api_container_stats(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        StatsStream *stream = container ? calloc(1, sizeof(*stream)) : NULL;
        bool is_stream = api_query_bool(request, "stream", true), at_once = api_query_bool(request, "one-shot", false);

        if (!container)
                return;
        if (!stream) {
                api_fail(request, 500, "out of memory");
                return;
        }
        if (is_stream && at_once) {
                free(stream);
                api_fail(request, 400, "cannot have stream=true and one-shot=true");
                return;
        }
        *stream = (StatsStream){.request = request, .engine = api->engine, .is_stream = is_stream};
        memcpy(stream->id, container->id, sizeof(stream->id));
        api_begin_stream(api, request, &stream->timer, on_gone, stream);
        if (!stream->request)
                return;
        /* how busy it is can be told from two samples only, and not of one that does not run */
        if (!at_once)
                container_usage_read(container, &stream->before);
        (void)uv_timer_start(&stream->timer, on_timer, !container_is_running(container) || at_once ? 0 : SAMPLE_MSEC,
                             SAMPLE_MSEC);
}
