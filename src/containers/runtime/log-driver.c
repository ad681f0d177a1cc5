#include "containers/runtime/log-driver.h"

#include <ctype.h>
#include <errno.h>
#include <regex.h>

#include "base/json.h"
#include "net/url.h"

enum { SHORT_ID_LENGTH = 12, PATTERN_MAX = 1024, SYSLOG_PORT = 514 };

#define TRUE_WORDS "1,t,T,true,True,TRUE" /* as Go reads them */
#define FALSE_WORDS "0,f,F,false,False,FALSE"

#define add_setting(to, ...) ((void)buffer_printf(to, __VA_ARGS__), (void)buffer_append_byte(to, '\0'))

/* The position of `word` in a list parted by commas; -1: it is not there. */
static int find_word(const char *list, Slice word) {
        return slice_find_word(slice_from(list), ',', word);
}

bool log_driver_compresses(const json_t *config) {
        return find_word(TRUE_WORDS, slice_from(json_text(json_object_get(config, "Config"), "compress"))) >= 0;
}

int log_size_parse(const char *text, uint64_t *ret) {
        const char *unit = text + strspn(text, "0123456789.");
        _cleanup_free_ char *one = str_printf("1%s", unit + (*unit == ' '));
        uint64_t factor;
        char *end;
        const double number = strtod(text, &end);

        if (!one || unit == text || end != unit || (*unit == ' ' && !isalpha((unsigned char)unit[1])) ||
            str_parse_size(slice_from(one), &factor) < 0)
                return -EINVAL;
        if (number * (double)factor >= 0x1p64)
                return -ERANGE;
        *ret = (uint64_t)(number * (double)factor);
        return 0;
}

static int check_names(const char *driver, json_t *options, Error *error) {
        static const char common[] =
                "max-size,max-file,compress,tag,labels,labels-regex,env,env-regex,mode,max-buffer-size",
                          of_syslog[] = ",syslog-address,syslog-facility,syslog-format";
        const char *key, *more = str_equals(driver, "syslog") ? of_syslog : "", *mode = json_text(options, "mode");
        const char *compress = json_text(options, "compress"), *buffer = json_text(options, "max-buffer-size");
        uint64_t bytes;
        json_t *value;

        if (driver[0] && find_word("json-file,local,journald,syslog,none", slice_from(driver)) < 0)
                return error_set(error, -EOPNOTSUPP,
                                 "error looking up logging plugin %.64s: plugin \"%.64s\" not found", driver, driver);
        json_object_foreach (options, key, value)
                if (find_word(common, slice_from(key)) < 0 && find_word(more, slice_from(key)) < 0)
                        return error_set(error, -EOPNOTSUPP, "unknown log opt '%.64s' for %s log driver", key,
                                         driver[0] ? driver : "json-file");
        if (mode[0] && find_word("blocking,non-blocking", slice_from(mode)) < 0)
                return error_set(error, -EINVAL, "log option mode \"%.64s\" must be blocking or non-blocking", mode);
        if (compress[0] && find_word(TRUE_WORDS "," FALSE_WORDS, slice_from(compress)) < 0)
                return error_set(error, -EINVAL, "log option compress \"%.64s\" must be true or false", compress);
        if (buffer[0] && !str_equals(mode, "non-blocking"))
                return error_set(error, -EINVAL,
                                 "logger: max-buffer-size option is only supported with 'mode=non-blocking'");
        if (buffer[0] && log_size_parse(buffer, &bytes) < 0)
                return error_set(error, -EINVAL, "log option max-buffer-size \"%.64s\" is not a size", buffer);
        return 0;
}

static int expand_tag(const char *tag, const LogSubject *subject, Buffer *to, Error *error) {
        static const char names[] = ".ID,.ImageID,.FullID,.ImageFullID,.Name,.ImageName,.DaemonName";
        const char *colon = strchr(subject->image_id, ':');
        const char *const values[] = {subject->id,   colon ? colon + 1 : "", subject->id, subject->image_id,
                                      subject->name, subject->image_name,    "docker"};

        for (const char *at = tag; *at; at++) {
                const char *end;
                int which;

                if ((uint8_t)*at < ' ')
                        return error_set(error, -EINVAL, "the log option tag must not have control characters");
                if (!str_starts_with(at, "{{")) {
                        (void)buffer_append_byte(to, *at);
                        continue;
                }
                end = strstr(at, "}}");
                which = end ? find_word(names, slice_trim((Slice){at + 2, (size_t)(end - at - 2)})) : -1;
                if (which < 0)
                        return error_set(error, -EOPNOTSUPP,
                                         "log option tag \"%.128s\": only these can be used in {{ }}: %s", tag, names);
                (void)buffer_printf(to, "%.*s", which < 2 ? SHORT_ID_LENGTH : LOG_SETTINGS_MAX, values[which]);
                at = end + 1;
        }
        return buffer_failed(to);
}

/* Which labels, or variables, go into each line: those of a list, and those that a pattern matches. */
typedef struct Choice {
        const char *names;
        regex_t pattern;
        bool has_pattern;
} Choice;

static void choice_deinit(Choice *choice) {
        if (choice->has_pattern)
                regfree(&choice->pattern);
}

/* Docker's patterns are Go's. glibc knows what is common of them, except a leading (?i), (?: and \d. */
static int choice_init(Choice *choice, const json_t *options, const char *list, const char *option, Error *error) {
        const char *given = json_text(options, option);
        const bool any_case = str_starts_with(given, "(?i)");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        bool in_brackets = false;

        choice->names = json_text(options, list);
        if (!given[0])
                return 0;
        for (const char *at = given + (any_case ? strlen("(?i)") : 0); *at; at++) {
                if (at[0] == '\\' && at[1] == 'd') {
                        (void)buffer_append_string(&text, in_brackets ? "0-9" : "[0-9]");
                        at++;
                } else if (at[0] == '\\' && at[1] == 'w' && in_brackets) {
                        (void)buffer_append_string(&text, "[:alnum:]_");
                        at++;
                } else if (at[0] == '\\' && at[1]) {
                        (void)buffer_append(&text, at++, 2);
                } else {
                        (void)buffer_append_byte(&text, *at);
                        in_brackets = *at == '[' || (in_brackets && *at != ']');
                        at += str_starts_with(at, "(?:") ? 2 : 0;
                }
        }
        choice->has_pattern =
                strlen(given) <= PATTERN_MAX && regcomp(&choice->pattern, buffer_string(&text) ?: "",
                                                        REG_EXTENDED | REG_NOSUB | (any_case ? REG_ICASE : 0)) == 0;
        if (!choice->has_pattern)
                return error_set(error, -EINVAL,
                                 "log option %s \"%.128s\" is not a regular expression that this engine reads: "
                                 "use the extended POSIX syntax",
                                 option, given);
        return 0;
}

static bool is_chosen(const Choice *choice, const char *name) {
        return find_word(choice->names, slice_from(name)) >= 0 ||
               (choice->has_pattern && regexec(&choice->pattern, name, 0, NULL, 0) == 0);
}

static int add_attributes(const json_t *options, const LogSubject *subject, Buffer *to, Error *error) {
        _cleanup_(choice_deinit) Choice labels = {0}, variables = {0};
        const char *key;
        json_t *value;

        if (choice_init(&labels, options, "labels", "labels-regex", error) < 0 ||
            choice_init(&variables, options, "env", "env-regex", error) < 0)
                return -EINVAL;
        json_object_foreach ((json_t *)(uintptr_t)subject->labels, key, value)
                if (is_chosen(&labels, key))
                        add_setting(to, "attribute=%s=%s", key, json_as_text(value));
        for (size_t i = 0; i < subject->environment->length; i++) {
                const char *variable = subject->environment->items[i];
                _cleanup_free_ char *name = strndup(variable, strcspn(variable, "="));

                if (name && is_chosen(&variables, name))
                        add_setting(to, "attribute=%s", variable);
        }
        return 0;
}

static int add_address(const char *address, Buffer *to, Error *error) {
        const bool is_stream = str_starts_with(address, "tcp://");
        _cleanup_free_ char *as_url = NULL;
        Url url;

        if (!address[0] || str_starts_with(address, "unix:///") || str_starts_with(address, "unixgram:///")) {
                add_setting(to, "path=%s", address[0] ? strchr(address, '/') + 2 : "/dev/log");
                return 0;
        }
        if (is_stream || str_starts_with(address, "udp://"))
                as_url = str_printf("http%s", strchr(address, ':'));
        if (!as_url || url_parse(as_url, SYSLOG_PORT, &url, NULL) < 0)
                return error_set(
                        error, -EOPNOTSUPP,
                        "syslog-address \"%.128s\" is not supported: use udp://HOST[:PORT], tcp://HOST[:PORT], "
                        "unix:///PATH or unixgram:///PATH",
                        address);
        add_setting(to, "host=%s", url.host);
        add_setting(to, "port=%u", (unsigned)url.port);
        add_setting(to, "stream=%d", is_stream);
        return 0;
}

static int add_syslog(const json_t *options, Buffer *to, Error *error) {
        static const char facilities[] = "kern,user,mail,daemon,auth,syslog,lpr,news,uucp,cron,authpriv,ftp,,,,,"
                                         "local0,local1,local2,local3,local4,local5,local6,local7";
        const char *name = json_text(options, "syslog-facility"), *format = json_text(options, "syslog-format");
        const int named = find_word(facilities, slice_from(name[0] ? name : "daemon"));
        uint64_t facility = (uint64_t)named;

        if (named < 0 && str_parse_u64(slice_from(name), 23, &facility) < 0)
                return error_set(error, -EINVAL, "invalid syslog facility \"%.64s\": use one such as daemon or local0",
                                 name);
        if (format[0] && find_word("rfc3164,rfc5424,rfc5424micro", slice_from(format)) < 0)
                return error_set(error, -EINVAL,
                                 "invalid syslog format \"%.64s\": use rfc3164, rfc5424 or rfc5424micro", format);
        add_setting(to, "format=%s", format[0] ? format : "local");
        add_setting(to, "facility=%u", (unsigned)facility);
        return add_address(json_text(options, "syslog-address"), to, error);
}

static void add_journald(const LogSubject *subject, const char *tag, Buffer *to) {
        add_setting(to, "format=journald");
        add_setting(to, "path=/run/systemd/journal/socket");
        add_setting(to, "field=CONTAINER_ID=%.*s", SHORT_ID_LENGTH, subject->id);
        add_setting(to, "field=CONTAINER_ID_FULL=%s", subject->id);
        add_setting(to, "field=CONTAINER_NAME=%s", subject->name);
        add_setting(to, "field=CONTAINER_TAG=%s", tag);
        add_setting(to, "field=IMAGE_NAME=%s", subject->image_name);
        add_setting(to, "field=SYSLOG_IDENTIFIER=%s", tag);
}

int log_driver_settings(const json_t *config, const LogSubject *subject, Buffer *to, Error *error) {
        json_t *options = json_object_get(config, "Config");
        const char *driver = json_text(config, "Type"), *pattern = json_text(options, "tag"), *tag;
        _cleanup_buffer_ Buffer expanded = BUFFER_INIT;
        int r;

        if (str_equals(driver, "none"))
                return 0; /* Compose files switch a service's log off and leave its options */
        r = check_names(driver, options, error);
        if (r >= 0)
                r = expand_tag(pattern[0] ? pattern : "{{.ID}}", subject, &expanded, error);
        if (r < 0)
                return r;
        tag = buffer_string(&expanded) ?: "";
        r = add_attributes(options, subject, to, error);
        if (r < 0)
                return r;
        if (str_equals(driver, "journald"))
                add_journald(subject, tag, to);
        else if (str_equals(driver, "syslog"))
                r = add_syslog(options, to, error);
        else if (pattern[0])
                add_setting(to, "attribute=tag=%s", tag);
        if (buffer_length(to) > 0) {
                add_setting(to, "tag=%s", tag);
                add_setting(to, "never-waits=%d", str_equals(json_text(options, "mode"), "non-blocking"));
        }
        if (r >= 0 && buffer_length(to) > LOG_SETTINGS_MAX)
                return error_set(error, -EINVAL, "the log options tag, labels and env select more than %d bytes",
                                 LOG_SETTINGS_MAX);
        return r < 0 ? r : buffer_failed(to);
}

int log_driver_check(const json_t *config, Error *error) {
        const LogSubject nobody = {"", "", "", "", NULL, &(const StringList){0}};
        _cleanup_buffer_ Buffer unused = BUFFER_INIT;

        return log_driver_settings(config, &nobody, &unused, error);
}
