/* An edition is no part of what makes two services equal. A newer one restarts a service only if that gets another image or settings. */
#include "app/deploy/editions.h"

#include <errno.h>

#include "app/deploy/installed.h"
#include "app/deploy/sealed.h"
#include "app/draft/shipped.h"
#include "base/array.h"
#include "base/json.h"
#include "base/text.h"

static const SealedKind kind = {"editions", 1};

static void forget(Editions *editions) {
        for (size_t i = 0; i < editions->n_choices; i++)
                (void)edition_free(editions->choices[i].fetched);
        editions->n_choices = 0;
        editions->pins = version_unref(editions->pins);
        editions->has_asked = false;
}

void editions_deinit(Editions *editions) {
        forget(editions);
        free(editions->choices);
        free(editions->application);
}

int editions_set_application(Editions *editions, FleetClient *fleet, const char *application) {
        forget(editions);
        free(editions->application);
        editions->application = strdup(application);
        editions->fleet = editions->application ? fleet : NULL;
        return editions->application ? 0 : -ENOMEM;
}

/* ---- what the application has pinned ---- */

/* Release 0.4.0 drops the notes that it does not know when it copies a service, as for "deploy --only". An earlier version still has them. */
static int recover_notes(const Editions *editions, const Version *version, Service *service, Error *error) {
        for (unsigned number = version->previous; number > 0;) {
                _cleanup_version_ Version *earlier = NULL;
                const int r = app_load_version(editions->fleet, editions->application, number, &earlier, error);
                const Service *old = version_service(earlier, service->name);

                if (r < 0)
                        return r == -ENOENT ? 0 : r;
                if (!old || !str_equals(old->bundle, service->bundle))
                        return 0;
                if (old->n_editions > 0) {
                        if (service_take_editions(service, old) < 0)
                                return -ENOMEM;
                        return keep_text(&service->room, old->source, &service->source);
                }
                number = earlier->previous < number ? earlier->previous : 0;
        }
        return 0;
}

static int load_pins(const Editions *editions, Version **ret, Error *error) {
        _cleanup_version_ Version *version = NULL;
        _cleanup_head_ Head head = {0};
        int r;

        if (!editions->fleet || app_name_check(editions->application, NULL) < 0)
                return 0;
        r = app_load_head(editions->fleet, editions->application, &head, error);
        if (r < 0 && r != -ENOENT)
                return r;
        if (head.current == 0 && head.pending == 0)
                return 0;
        r = app_load_version(editions->fleet, editions->application, head.current ?: head.pending, &version, error);
        if (r < 0)
                return r;
        version_foreach (version, service) {
                r = service->has_guessed_writes ? recover_notes(editions, version, service, error) : 0;
                if (r < 0)
                        return r;
        }
        *ret = take_ptr(version);
        return 0;
}

static int ask_once(Editions *editions, Error *error) {
        const int r = editions->has_asked ? 0 : load_pins(editions, &editions->pins, error);

        editions->has_asked = r >= 0;
        return r;
}

int editions_fetch(FleetClient *fleet, const ServiceEdition *pinned, Edition **ret, Error *error) {
        json_auto_t *record = NULL;
        int r = sealed_read(fleet, kind, pinned->bundle, &record, error);

        if (r >= 0)
                r = edition_read(record, ret, error);
        return r < 0 ? error_prefix(error, r, "the cluster's copy of edition %u cannot be read", pinned->number) : 0;
}

/* ---- choosing ---- */

static bool may_upgrade(const Editions *editions, const Edition *installed) {
        if (!editions->upgrades)
                return false;
        if (!editions->only || editions->only->length == 0)
                return true;
        return !version_find_left_behind(editions->pins, installed->name, installed->number, editions->only);
}

/* `installed` may be NULL. If it is the pinned edition, the cluster's copy is not needed, which a read-only context cannot open. */
static int choose(const Editions *editions, const ServiceEdition *pinned, const Edition *installed,
                  EditionChoice *choice, Error *error) {
        char digest[APP_DIGEST_TEXT] = "";
        int r;

        *choice = (EditionChoice){.edition = installed, .installed = installed ? installed->number : 0};
        if (!pinned)
                return 0;
        choice->pinned = pinned->number;
        TEXT_COPY(choice->pinned_digest, pinned->digest);
        if (installed && installed->number > pinned->number && may_upgrade(editions, installed))
                return 0;
        if (installed && edition_digest(installed, digest) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        if (installed && str_equals(digest, pinned->digest))
                return 0;
        r = editions_fetch(editions->fleet, pinned, &choice->fetched, error);
        if (r < 0) {
                const Error failure = *error;

                return error_set(error, r,
                                 "%s. Use a release that has this edition, or deploy with --pull from a later one",
                                 failure.text);
        }
        choice->edition = choice->fetched;
        return 0;
}

static const EditionChoice *find_choice(const Editions *editions, Slice name) {
        for (size_t i = 0; i < editions->n_choices; i++)
                if (slice_equals(slice_from(editions->choices[i].edition->name), name))
                        return &editions->choices[i];
        return NULL;
}

int editions_open(Editions *editions, const char *name, Error *error) {
        const Edition *installed = NULL;
        const ServiceEdition *pinned;
        int r;

        if (find_choice(editions, slice_from(name)))
                return 0;
        r = ask_once(editions, error);
        if (r < 0)
                return error_prefix(error, r, "the cluster cannot be asked for the application's edition");
        pinned = version_edition(editions->pins, name);
        r = installed_edition(name, &installed, error);
        if (r < 0 && (r != -ENOENT || !pinned))
                return r;
        if (array_reserve(&editions->choices, &editions->capacity, editions->n_choices + 1) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        r = choose(editions, pinned, installed, &editions->choices[editions->n_choices], error);
        if (r < 0)
                return r;
        editions->n_choices++;
        return 0;
}

int editions_open_pinned(Editions *editions, Error *error) {
        int r = ask_once(editions, error);

        version_foreach (editions->pins, service)
                for (size_t i = 0; r >= 0 && i < service->n_editions; i++)
                        r = editions_open(editions, service->editions[i].project, error);
        editions->fleet = NULL;
        return r;
}

const Edition *editions_locate(const Editions *editions, const char *path, const char **ret_inside) {
        for (size_t i = 0; editions && i < editions->n_choices; i++) {
                const char *inside = shipped_path_inside(editions->choices[i].edition, path);

                if (inside) {
                        *ret_inside = inside;
                        return editions->choices[i].edition;
                }
        }
        return NULL;
}

int editions_look_again(Editions *editions, const App *app, bool *ret_have_changed) {
        Error error = {.text = "out of memory"};

        *ret_have_changed = false;
        if (editions->n_choices == 0)
                return 0;
        editions->pins = version_unref(editions->pins);
        if (load_pins(editions, &editions->pins, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        for (size_t i = 0; i < editions->n_choices; i++) {
                const ServiceEdition *pinned = version_edition(editions->pins, editions->choices[i].edition->name);

                *ret_have_changed |= !str_equals(pinned ? pinned->digest : "", editions->choices[i].pinned_digest);
        }
        return 0;
}

/* ---- storing ---- */

int editions_pin(App *app, const Edition *edition, bool is_built_from, Service *service) {
        json_auto_t *record = edition_write(edition);
        _cleanup_free_ char *bundle = NULL;
        char digest[APP_DIGEST_TEXT];
        Error error = ERROR_NONE;

        if (!record || edition_digest(edition, digest) < 0)
                return app_out_of_memory(app);
        if (sealed_write(app->fleet, kind, app->name, record, &bundle, &error) < 0)
                return ui_fail(app->ui, "the cluster cannot keep the files of " COMPOSE_SHIPPED "%s: %s", edition->name,
                               error.text);
        if (service_set_edition(service,
                                (ServiceEdition){edition->name, edition->number, digest, bundle, is_built_from}) < 0)
                return app_out_of_memory(app);
        return 0;
}

/* A service that the deploy leaves as it is has no work, and keeps its editions. */
int editions_pin_all(const Editions *editions, App *app, const ComposeProject *project, AppDraft *draft) {
        version_foreach (draft->version, service) {
                const json_t *work = json_object_get(draft->work, service->name);

                for (size_t i = 0; work && i < editions->n_choices; i++) {
                        const Edition *edition = editions->choices[i].edition;
                        const bool is_built_from = shipped_context(edition, json_object_get(work, "image"));

                        if (json_flag(json_object_get(project->shipped_for, service->name), edition->name) &&
                            editions_pin(app, edition, is_built_from, service) != 0)
                                return UI_FAILED;
                }
        }
        return 0;
}

int editions_prune(App *app, const json_t *needed) {
        return sealed_prune(app, kind, needed);
}
