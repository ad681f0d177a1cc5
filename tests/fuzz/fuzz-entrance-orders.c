/* The input is read as the output of lego and of dehydrated, and as the setting of a domain. */
#include <assert.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/rules/acme-failure.h"
#include "fleet/entrance/rules/domain.h"

#define SECRET "open-sesame"

enum { NOW = 1800000000 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_setting(const json_t *setting) {
        const json_t *value;
        const char *name;

        if (entrance_domain_check("home.test", setting, NULL) < 0)
                return;
        assert(*json_text(setting, "provider") != '-' && *json_text(setting, "image") != '-');
        json_object_foreach (json_object_get(setting, "variables"), name, value)
                assert(!strpbrk(name, "=\n") && !strchr(json_as_text(value), '\n'));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = slice_dup((Slice){(const char *)bytes, length});
        json_auto_t *setting = json_loads(text, 0, NULL), *variables = json_pack("{ss}", "TOKEN", SECRET);
        json_auto_t *state = json_pack("{s{s{}}}", "domains", "home.test");
        _cleanup_buffer_ Buffer reason = BUFFER_INIT;
        const AcmeWait wait = acme_find_wait(text, NOW);

        assert(wait.seconds >= acme_find_long_sleep(text) && (wait.seconds > 0 || !wait.is_for_all));
        acme_explain_lego_failure(text, variables, &reason);
        assert(!strstr(text_of(&reason), SECRET));
        for (const char *at = text_of(&reason); *at; at++)
                assert(*at >= ' ' && *at <= '~');
        check_setting(setting);
        if (entrance_host_is_valid(text)) {
                const EntranceSubject subject = entrance_domain_subject(state, text);

                assert(entrance_host_matches(subject.name, text) || str_equals(text, "home.test"));
        }
        return 0;
}
