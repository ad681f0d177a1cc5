/* The keys of a Compose file: the forms in which each may be written, how it is merged, and how it looks in the model. */
#include "app/compose/loader.h"

/* A row: its name, and then any members of Field. A row without a name describes the items of a list or a mapping. */
#define ROW(kind_, name_, ...) {.name = (name_), .kind = (kind_), __VA_ARGS__}
#define TEXT(...) ROW(FIELD_TEXT, __VA_ARGS__, )
#define WORD(...) ROW(FIELD_WORD, __VA_ARGS__, )
#define BOOL(...) ROW(FIELD_BOOL, __VA_ARGS__, )
#define INTEGER(...) ROW(FIELD_INTEGER, __VA_ARGS__, )
#define NUMBER(...) ROW(FIELD_NUMBER, __VA_ARGS__, )
#define BYTES(...) ROW(FIELD_BYTES, __VA_ARGS__, )
#define DURATION(...) ROW(FIELD_DURATION, __VA_ARGS__, )
#define PAIRS(...) ROW(FIELD_PAIRS, __VA_ARGS__, )
#define OPTIONS(name) PAIRS(name, .flags = FIELD_DISTINCT)
#define COMMAND(name) ROW(FIELD_COMMAND, name, .flags = FIELD_NULLABLE | FIELD_ALWAYS | FIELD_REPLACED)
#define OBJECT(name, ...) ROW(FIELD_OBJECT, name, .below = __VA_ARGS__)
#define LIST(name, ...) ROW(FIELD_LIST, name, .below = &__VA_ARGS__)
#define NAMED(name, ...) ROW(FIELD_NAMED, name, .below = &__VA_ARGS__)
#define SET(name) LIST(name, text, .identify = identify_name)
#define DISTINCT(name) LIST(name, text, .flags = FIELD_DISTINCT)
#define HOSTS LIST("extra_hosts", text, .flags = FIELD_SORTED, .expand = form_hosts, .identify = identify_text)
#define KEYS(...) ((const Field[]){__VA_ARGS__, {0}})
#define COUNTER (FIELD_KEPT | FIELD_UNSIGNED)

static const Field text = TEXT(NULL), word = WORD(NULL), path = TEXT(NULL, .expand = form_path);
static const Field context = TEXT(NULL, .expand = form_context), server = TEXT(NULL, .expand = form_dns);
static const Field included = TEXT(NULL, .expand = form_included);

static const Field file_use = OBJECT(
        NULL,
        KEYS(TEXT("source"), TEXT("target"), TEXT("uid"), TEXT("gid"), ROW(FIELD_MODE, "mode", .flags = FIELD_KEPT)),
        .expand = form_source);

static const Field limit =
        ROW(FIELD_LIMIT, NULL, .flags = FIELD_REPLACED,
            .below = KEYS(INTEGER("soft", .flags = FIELD_REQUIRED), INTEGER("hard", .flags = FIELD_REQUIRED)));

static const Field build[] = {
        PAIRS("additional_contexts", .below = &context),
        PAIRS("args", .flags = FIELD_NULLABLE),
        LIST("cache_from", text),
        LIST("cache_to", text),
        TEXT("context", .expand = form_context),
        TEXT("dockerfile"),
        TEXT("dockerfile_inline"),
        LIST("entitlements", text),
        HOSTS,
        TEXT("isolation"),
        PAIRS("labels"),
        TEXT("network"),
        BOOL("no_cache"),
        LIST("no_cache_filter", text, .flags = FIELD_SINGLE),
        LIST("platforms", text),
        BOOL("privileged"),
        WORD("provenance"),
        BOOL("pull"),
        WORD("sbom"),
        LIST("secrets", file_use),
        BYTES("shm_size"),
        LIST("ssh", text, .expand = form_ssh, .identify = identify_name),
        SET("tags"),
        TEXT("target"),
        NAMED("ulimits", limit),
        {0},
};

static const Field rate = OBJECT(NULL, KEYS(TEXT("path", .fallback = "", .flags = FIELD_KEPT),
                                            BYTES("rate", .fallback = "0", .flags = FIELD_KEPT)));
static const Field weight = OBJECT(NULL, KEYS(TEXT("path", .fallback = "", .flags = FIELD_KEPT),
                                              INTEGER("weight", .fallback = "0", .flags = COUNTER)));
static const Field block_io[] = {
        LIST("device_read_bps", rate),
        LIST("device_read_iops", rate),
        LIST("device_write_bps", rate),
        LIST("device_write_iops", rate),
        INTEGER("weight", .flags = FIELD_UNSIGNED),
        LIST("weight_device", weight),
        {0},
};

static const Field device_request = OBJECT(NULL, KEYS(DISTINCT("capabilities"), INTEGER("count", .expand = form_count),
                                                      DISTINCT("device_ids"), TEXT("driver"), PAIRS("options")));
static const Field generic_resource = OBJECT(
        NULL, KEYS(OBJECT("discrete_resource_spec", KEYS(TEXT("kind", .fallback = "", .flags = FIELD_KEPT),
                                                         INTEGER("value", .fallback = "0", .flags = FIELD_KEPT)))));
static const Field resources[] = {
        OBJECT("limits", KEYS(NUMBER("cpus"), BYTES("memory"), INTEGER("pids"))),
        OBJECT("reservations", KEYS(NUMBER("cpus"), BYTES("memory"), LIST("devices", device_request),
                                    LIST("generic_resources", generic_resource))),
        {0},
};
static const Field update[] = {
        DURATION("delay"),
        TEXT("failure_action"),
        NUMBER("max_failure_ratio"),
        DURATION("monitor"),
        TEXT("order", .choices = "start-first stop-first"),
        INTEGER("parallelism", .flags = COUNTER),
        {0},
};
static const Field preference = OBJECT(NULL, KEYS(TEXT("spread")));
static const Field deploy[] = {
        TEXT("endpoint_mode"),
        PAIRS("labels"),
        TEXT("mode"),
        OBJECT("placement",
               KEYS(LIST("constraints", text), INTEGER("max_replicas_per_node", .flags = FIELD_UNSIGNED),
                    LIST("preferences", preference)),
               .flags = FIELD_ALWAYS),
        INTEGER("replicas", .flags = COUNTER),
        OBJECT("resources", resources, .flags = FIELD_ALWAYS),
        OBJECT("restart_policy",
               KEYS(TEXT("condition"), DURATION("delay", .flags = FIELD_KEPT),
                    INTEGER("max_attempts", .flags = COUNTER), DURATION("window", .flags = FIELD_KEPT))),
        OBJECT("rollback_config", update),
        OBJECT("update_config", update),
        {0},
};

static const Field hook_keys[] = {
        COMMAND("command"),  PAIRS("environment", .flags = FIELD_NULLABLE),
        TEXT("image"),       BOOL("per_replica"),
        BOOL("privileged"),  TEXT("user"),
        TEXT("working_dir"), {0},
};
static const Field hook = OBJECT(NULL, hook_keys);
static const Field watch = OBJECT(
        NULL, KEYS(TEXT("action", .flags = FIELD_REQUIRED, .choices = "rebuild sync restart sync+restart sync+exec"),
                   OBJECT("exec", hook_keys, .flags = FIELD_ALWAYS), LIST("ignore", text, .flags = FIELD_SINGLE),
                   LIST("include", text, .flags = FIELD_SINGLE), BOOL("initial_sync"),
                   TEXT("path", .flags = FIELD_REQUIRED, .expand = form_path), TEXT("target")));

static const Field dependency =
        OBJECT(NULL, KEYS(TEXT("condition", .flags = FIELD_REQUIRED,
                               .choices = "service_started service_healthy service_completed_successfully"),
                          BOOL("required", .flags = FIELD_KEPT, .fallback = "true"), BOOL("restart")));

static const Field device = OBJECT(
        NULL,
        KEYS(TEXT("source", .flags = FIELD_REQUIRED), TEXT("target", .flags = FIELD_REQUIRED), TEXT("permissions")),
        .expand = form_device);

static const Field env_file = OBJECT(NULL,
                                     KEYS(TEXT("path", .flags = FIELD_REQUIRED, .expand = form_path),
                                          BOOL("required", .flags = FIELD_OPT_OUT), TEXT("format", .choices = "raw")),
                                     .expand = form_file);

static const Field healthcheck[] = {
        BOOL("disable"),
        DURATION("interval", .flags = FIELD_KEPT),
        INTEGER("retries", .flags = COUNTER),
        DURATION("start_interval", .flags = FIELD_KEPT),
        DURATION("start_period", .flags = FIELD_KEPT),
        LIST("test", text, .flags = FIELD_REPLACED | FIELD_NULLABLE, .expand = form_test),
        DURATION("timeout", .flags = FIELD_KEPT),
        {0},
};

static const Field model_use = OBJECT(NULL, KEYS(TEXT("endpoint_var"), TEXT("model_var")), .flags = FIELD_NULLABLE);

static const Field endpoint = OBJECT(NULL,
                                     KEYS(SET("aliases"), OPTIONS("driver_opts"), INTEGER("gw_priority"),
                                          TEXT("interface_name"), TEXT("ipv4_address"), TEXT("ipv6_address"),
                                          SET("link_local_ips"), TEXT("mac_address"), INTEGER("priority")),
                                     .flags = FIELD_NULLABLE);

static const Field port = OBJECT(NULL,
                                 KEYS(TEXT("app_protocol"), TEXT("host_ip"), TEXT("mode", .fallback = "ingress"),
                                      TEXT("name"), TEXT("protocol", .fallback = "tcp"), WORD("published"),
                                      INTEGER("target", .flags = FIELD_REQUIRED | FIELD_UNSIGNED)),
                                 .expand = form_port);

static const Field mount_keys[] = {
        OBJECT("bind", KEYS(BOOL("create_host_path", .flags = FIELD_OPT_OUT), TEXT("propagation"),
                            TEXT("recursive", .choices = "enabled disabled writable readonly"),
                            TEXT("selinux", .choices = "z Z"))),
        TEXT("consistency"),
        OBJECT("image", KEYS(TEXT("subpath"))),
        BOOL("read_only"),
        TEXT("source"),
        TEXT("target", .flags = FIELD_REQUIRED),
        OBJECT("tmpfs", KEYS(INTEGER("mode", .flags = FIELD_UNSIGNED), BYTES("size"))),
        TEXT("type", .flags = FIELD_REQUIRED, .choices = "bind volume tmpfs cluster npipe image"),
        OBJECT("volume", KEYS(PAIRS("labels"), BOOL("nocopy"), TEXT("subpath"))),
        {0},
};
static const Field mount = OBJECT(NULL, mount_keys, .expand = form_volume);

static const Field service[] = {
        PAIRS("annotations"),
        BOOL("attach", .flags = FIELD_KEPT),
        OBJECT("blkio_config", block_io),
        OBJECT("build", build, .expand = form_build),
        SET("cap_add"),
        SET("cap_drop"),
        TEXT("cgroup", .choices = "host private"),
        TEXT("cgroup_parent"),
        COMMAND("command"),
        LIST("configs", file_use, .identify = identify_target),
        TEXT("container_name"),
        INTEGER("cpu_count", .flags = FIELD_UNSIGNED),
        NUMBER("cpu_percent"),
        INTEGER("cpu_period"),
        INTEGER("cpu_quota"),
        INTEGER("cpu_rt_period"),
        INTEGER("cpu_rt_runtime"),
        INTEGER("cpu_shares"),
        NUMBER("cpus"),
        TEXT("cpuset"),
        OBJECT("credential_spec", KEYS(TEXT("config"), TEXT("file"), TEXT("registry"))),
        NAMED("depends_on", dependency, .expand = form_depends_on),
        OBJECT("deploy", deploy, .flags = FIELD_NULLABLE),
        OBJECT("develop", KEYS(LIST("watch", watch)), .flags = FIELD_NULLABLE),
        DISTINCT("device_cgroup_rules"),
        LIST("devices", device, .identify = identify_target),
        LIST("dns", server, .flags = FIELD_SINGLE, .identify = identify_name),
        SET("dns_opt"),
        LIST("dns_search", text, .flags = FIELD_SINGLE, .identify = identify_name),
        TEXT("domainname"),
        COMMAND("entrypoint"),
        LIST("env_file", env_file, .flags = FIELD_SINGLE, .identify = identify_path),
        PAIRS("environment", .flags = FIELD_NULLABLE),
        LIST("expose", word, .identify = identify_text),
        OBJECT("extends", KEYS(TEXT("file", .expand = form_extended), TEXT("service")), .expand = form_extends),
        DISTINCT("external_links"),
        HOSTS,
        LIST("gpus", device_request, .expand = form_gpus),
        LIST("group_add", word, .flags = FIELD_DISTINCT),
        OBJECT("healthcheck", healthcheck),
        TEXT("hostname"),
        TEXT("image"),
        BOOL("init", .flags = FIELD_KEPT),
        TEXT("ipc"),
        TEXT("isolation"),
        LIST("label_file", path, .flags = FIELD_SINGLE),
        PAIRS("labels"),
        SET("links"),
        OBJECT("logging", KEYS(TEXT("driver"), OPTIONS("options")), .merge = shape_merge_logging),
        TEXT("mac_address"),
        BYTES("mem_limit"),
        BYTES("mem_reservation"),
        BYTES("mem_swappiness"),
        BYTES("memswap_limit"),
        NAMED("models", model_use, .expand = form_names),
        TEXT("network_mode", .flags = FIELD_KEPT),
        NAMED("networks", endpoint, .expand = form_names),
        BOOL("oom_kill_disable"),
        INTEGER("oom_score_adj"),
        TEXT("pid", .flags = FIELD_NULLABLE),
        INTEGER("pids_limit"),
        TEXT("platform"),
        LIST("ports", port, .identify = identify_port),
        LIST("post_start", hook),
        LIST("pre_start", hook),
        LIST("pre_stop", hook),
        BOOL("privileged"),
        SET("profiles"),
        OBJECT("provider", KEYS(ROW(FIELD_ANY, "options", ), TEXT("type", .flags = FIELD_REQUIRED))),
        TEXT("pull_policy"),
        TEXT("pull_refresh_after"),
        BOOL("read_only"),
        TEXT("restart"),
        TEXT("runtime"),
        INTEGER("scale", .flags = COUNTER),
        LIST("secrets", file_use, .identify = identify_secret),
        DISTINCT("security_opt"),
        BYTES("shm_size"),
        BOOL("stdin_open"),
        DURATION("stop_grace_period", .flags = FIELD_KEPT),
        TEXT("stop_signal"),
        OPTIONS("storage_opt"),
        PAIRS("sysctls"),
        LIST("tmpfs", text, .flags = FIELD_SINGLE, .identify = identify_name),
        BOOL("tty"),
        NAMED("ulimits", limit),
        BOOL("use_api_socket"),
        TEXT("user"),
        TEXT("userns_mode"),
        TEXT("uts"),
        LIST("volumes", mount, .identify = identify_target),
        DISTINCT("volumes_from"),
        TEXT("working_dir"),
        {0},
};
const Field schema_service = OBJECT(NULL, service);

#define RESOURCE(...)                                                                                                  \
        OBJECT(NULL, KEYS(TEXT("name"), BOOL("external"), PAIRS("labels"), __VA_ARGS__),                               \
               .flags = FIELD_NULLABLE | FIELD_ALWAYS, .expand = form_resource)

static const Field pool =
        OBJECT(NULL, KEYS(OPTIONS("aux_addresses"), TEXT("gateway"), TEXT("ip_range"), TEXT("subnet")));
static const Field ipam[] = {
        LIST("config", pool, .merge = shape_merge_subnets), TEXT("driver"), OPTIONS("options"), {0}};
static const Field network = RESOURCE(
        BOOL("attachable"), TEXT("driver"), OPTIONS("driver_opts"), BOOL("enable_ipv4", .flags = FIELD_KEPT),
        BOOL("enable_ipv6", .flags = FIELD_KEPT), BOOL("internal"), OBJECT("ipam", ipam, .flags = FIELD_ALWAYS));
static const Field volume = RESOURCE(TEXT("driver"), OPTIONS("driver_opts"));
static const Field secret = RESOURCE(TEXT("driver"), OPTIONS("driver_opts"), TEXT("environment"),
                                     TEXT("file", .expand = form_path), TEXT("template_driver"));
static const Field config =
        RESOURCE(TEXT("content"), TEXT("environment"), TEXT("file", .expand = form_path), TEXT("template_driver"));
static const Field model = OBJECT(NULL, KEYS(INTEGER("context_size"), TEXT("model", .flags = FIELD_REQUIRED),
                                             TEXT("name"), LIST("runtime_flags", text)));

static const Field include =
        OBJECT(NULL,
               KEYS(LIST("env_file", path, .flags = FIELD_SINGLE), LIST("path", included, .flags = FIELD_SINGLE),
                    TEXT("project_directory", .expand = form_path)),
               .expand = form_file);

const Field schema_project =
        OBJECT(NULL, KEYS(NAMED("configs", config), LIST("include", include), NAMED("models", model), TEXT("name"),
                          NAMED("networks", network), NAMED("secrets", secret),
                          NAMED("services", schema_service, .flags = FIELD_ALWAYS), WORD("version"),
                          NAMED("volumes", volume)));
