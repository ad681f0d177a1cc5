/* An engine gives the files of an image only for a container, so one is created that never runs. */
#include "app/deploy/service-user.h"

#include "app/deploy/engine.h"
#include "app/deploy/images.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "containers/runtime/user.h"
#include "net/http-wait.h"

/* The header of an entry in a tar archive. */
enum { TAR_BLOCK = 512, TAR_SIZE_AT = 124, TAR_SIZE_BYTES = 12, TAR_TYPE_AT = 156 };

/* The content of the first entry, after any extended headers. Empty unless that is a regular file. */
static Slice first_file(Slice archive) {
        while (archive.length >= TAR_BLOCK) {
                const char type = archive.data[TAR_TYPE_AT];
                char digits[TAR_SIZE_BYTES + 1] = "";
                size_t size, whole;

                memcpy(digits, archive.data + TAR_SIZE_AT, TAR_SIZE_BYTES);
                size = strtoul(digits, NULL, 8);
                if (size > archive.length - TAR_BLOCK || (type != '0' && type != 'x'))
                        break;
                if (type == '0')
                        return (Slice){archive.data + TAR_BLOCK, size};
                whole = min_of(TAR_BLOCK + (size + TAR_BLOCK - 1) / TAR_BLOCK * TAR_BLOCK, archive.length);
                archive = (Slice){archive.data + whole, archive.length - whole};
        }
        return slice_from("");
}

/* A missing file counts as empty. */
static int read_file(App *app, DockerClient *engine, const char *id, const char *path, Buffer *to) {
        _cleanup_free_ char *target = str_printf("/containers/%s/archive?path=%s", id, path);
        const HttpCallSpec spec = {.url = &engine->endpoint, .target = target, .body_limit = (size_t)2 * USER_FILE_MAX};
        _cleanup_http_answer_ HttpAnswer answer = {0};
        Error error = ERROR_NONE;
        Slice content;

        if (!target)
                return app_out_of_memory(app);
        if (http_client_wait(&engine->loop, engine->http, &spec, &answer, &error) < 0)
                return docker_complain_unreachable(engine, &error);
        if (answer.status == 404)
                return 0;
        if (answer.status != 200)
                return ui_fail(app->ui, "cannot read %s of an image: %s", path, answer.body);
        content = first_file((Slice){answer.body, answer.length});
        return buffer_append(to, content.data, content.length) < 0 ? app_out_of_memory(app) : 0;
}

static int read_accounts(App *app, DockerClient *engine, const ServiceImage *image, Buffer *passwd, Buffer *group) {
        json_auto_t *body = json_pack("{s:s, s:[s], s:{s:s}, s:{s:s}}", "Image", image->use, "Cmd", "true", "Labels",
                                      APPLICATION_LABEL, app->name, "HostConfig", "NetworkMode", "none");
        _cleanup_json_answer_ JsonAnswer created = {0}, answer = {0};
        const char *id;
        int code = body ? docker_request(engine, "POST", "/containers/create", body, &created) : app_out_of_memory(app);

        if (code != 0)
                return code;
        id = json_text(created.json, "Id");
        code = read_file(app, engine, id, "/etc/passwd", passwd) ?: read_file(app, engine, id, "/etc/group", group);
        return docker_ask_about(engine, "DELETE", "containers", id, "?v=1", NULL, &answer) ?: code;
}

/* The machine that has built last mostly has the image. */
static int open_engine(App *app, DockerClient **ret) {
        _cleanup_string_list_ StringList builders = {0};
        const char *last = app->state.head.builder ?: "";

        if (app_list_builders(app, &builders) != 0)
                return UI_FAILED;
        return app_engine_open(app, string_list_contains(&builders, last) ? last : builders.items[0], ret);
}

static Owner resolve(const char *name, Slice passwd, Slice group) {
        ImageUser user;

        if (image_user_resolve(name, NULL, passwd, group, &user, &(Error){0}) < 0)
                return OWNER_UNKNOWN;
        return (Owner){user.uid, user.gid};
}

static int ask_image(App *app, const Service *service, const char *name, Owner *ret) {
        _cleanup_buffer_ Buffer passwd = BUFFER_INIT, group = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer image = {0};
        _cleanup_docker_ DockerClient *engine = NULL;

        if (open_engine(app, &engine) != 0 || app_provide_image(engine, &service->image) != 0 ||
            docker_ask_about(engine, "GET", "images", service->image.use, "/json", NULL, &image) != 0)
                return UI_FAILED;
        if (image.status != 200)
                return docker_complain(engine, &image);
        name = *name ? name : json_text(json_object_get(image.json, "Config"), "User");
        if (!*name || str_equals(name, "root")) {
                *ret = (Owner){0, 0};
                return 0;
        }
        if (read_accounts(app, engine, &service->image, &passwd, &group) != 0)
                return UI_FAILED;
        *ret = resolve(name, buffer_text(&passwd), buffer_text(&group));
        if (ret->uid < 0)
                app_warn(app,
                         "the number of the user of %s is not in a plain /etc/passwd of its image, so its new files "
                         "belong to root. If it cannot use them, give it \"user: UID:GID\"",
                         service->name);
        return 0;
}

int app_find_service_user(App *app, const Service *service, json_t *work, Owner *ret) {
        const char *name = json_text(json_object_get(json_object_get(work, "container"), "create"), "User");
        Owner user = strchr(name, ':') ? resolve(name, slice_from(""), slice_from("")) : OWNER_UNKNOWN;

        if (json_object_get(work, "user")) {
                *ret = owner_read(json_object_get(work, "user"));
                return 0;
        }
        /* Only a dry run has no lock. A service that --only leaves out may have no image. */
        if (user.uid < 0 && app->lock.holder && *(service->image.use ?: "") &&
            ask_image(app, service, name, &user) != 0)
                return UI_FAILED;
        if (json_object_set_new(work, "user", owner_write(user)) < 0)
                return app_out_of_memory(app);
        *ret = user;
        return 0;
}
