/* A deploy key's command line: any text is refused with a reason, or becomes a listed verb for the key's own application. */
#include <assert.h>
#include <errno.h>

#include "cli/gate/command.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static bool is_listed(const char *words, Slice word) {
        return slice_find_word(slice_from(words), ' ', word) >= 0;
}

static void check_words(const GateCommand *command, const DeployKey *key) {
        static const char options[] =
                "--file --env --env-file --profile --only --pull --no-cache --recreate --delete-files --subject --wait "
                "--no-rollback --dry-run --yes --output --json --follow --lines --tail --since --until --instance "
                "--keep-variables --failed";
        char *const *word = command->words.items;
        const bool reads = is_listed("ps logs versions", slice_from(*word));
        const bool changes = is_listed("deploy rollback restart", slice_from(*word)) ||
                             (str_equals(*word, "remove") && str_equals(key->application, "sho*"));

        assert(reads || (!key->is_read_only && (changes || str_equals(*word, "diff"))));
        assert(command->changes == changes && command->takes_archive == str_equals(*word, "deploy"));
        for (word++; !str_equals(*word, "--"); word++)
                assert(is_listed(options, (Slice){*word, strcspn(*word, "=")}));
        assert(str_equals(word[1], command->application));
        if (str_equals(key->application, "shop"))
                assert(str_equals(word[1], "shop"));
        else
                assert(str_starts_with(word[1], "sho") && word[1][3] && !strpbrk(word[1], "_.*/@ "));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = slice_dup((Slice){length ? (const char *)bytes : "", length});
        _cleanup_deploy_key_ DeployKey line = {0}, again = {0};
        char name[] = "ci", application[] = "shop", pattern[] = "sho*";
        const DeployKey keys[] = {{.name = name, .application = application},
                                  {.name = name, .application = application, .is_read_only = true},
                                  {.name = name, .application = pattern}};

        assert(text);
        for (const DeployKey *key = keys; key < keys + ARRAY_SIZE(keys); key++) {
                _cleanup_gate_command_ GateCommand command = {0};
                Error error = ERROR_NONE;
                const int r = gate_command_parse(text, key, &command, &error);

                if (r < 0)
                        assert((r == -EINVAL || r == -EPERM) && error.text[0]);
                else if (command.help)
                        assert(!command.changes && !command.takes_archive);
                else
                        check_words(&command, key);
        }

        /* The same text as a public key: sshd gets one line without options. */
        if (deploy_key_set_public(&line, slice_from(text), NULL) < 0)
                return 0;
        assert(!strpbrk(line.public_key, "\"\r\n,") && strchr(line.public_key, ' ') == strrchr(line.public_key, ' '));
        assert(deploy_key_set_public(&again, slice_from(line.public_key), NULL) == 0 && str_equals(line.id, again.id));
        return 0;
}
