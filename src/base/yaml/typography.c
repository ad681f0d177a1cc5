#include "base/yaml/typography.h"

#include "base/encode.h"

typedef struct Lookalike {
        const char *bytes, *advice;
} Lookalike;

#define QUOTE "a typographic quote is not a quote to YAML: type \" or ' instead"
#define DASH "a typographic dash starts no list item: type - instead"
#define BLANK "this line has a no-break space, as copied from a web page: type a normal space instead"

static const Lookalike lookalikes[] = {
        {"\xe2\x80\x9c", QUOTE}, {"\xe2\x80\x9d", QUOTE}, {"\xe2\x80\x9e", QUOTE}, {"\xe2\x80\x98", QUOTE},
        {"\xe2\x80\x99", QUOTE}, {"\xc2\xab", QUOTE},     {"\xe2\x80\x93", DASH},  {"\xe2\x80\x94", DASH},
        {"\xe2\x88\x92", DASH},  {"\xe2\x80\x90", DASH},  {"\xe2\x80\x91", DASH},
};
static const char no_break_space[] = "\xc2\xa0";

ssize_t typography_find_invalid(Slice text) {
        for (size_t at = 0; at < text.length;) {
                size_t length = utf8_sequence_length(text.data + at, text.length - at);

                if (length == 0)
                        return (ssize_t)at;
                at += length;
        }
        return -1;
}

static bool begins_with(Slice text, const char *what) {
        return text.length >= strlen(what) && memcmp(text.data, what, strlen(what)) == 0;
}

static const char *lookalike_at(Slice text) {
        for (size_t i = 0; i < ARRAY_SIZE(lookalikes); i++)
                if (begins_with(text, lookalikes[i].bytes))
                        return lookalikes[i].advice;
        return NULL;
}

const char *typography_explain_line(Slice line) {
        size_t at = 0;

        while (at < line.length && line.data[at] == ' ')
                at++;
        if (at < line.length && line.data[at] == '\t')
                return "a tab indents this line, which YAML does not allow: use spaces";
        if (memmem(line.data, line.length, no_break_space, strlen(no_break_space)))
                return BLANK;
        for (; at < line.length; at++) {
                const char *advice = lookalike_at((Slice){line.data + at, line.length - at});

                if (advice)
                        return advice;
        }
        return NULL;
}

const char *typography_explain_plain(Slice text) {
        if (text.length > 0 && memmem(text.data, text.length, no_break_space, strlen(no_break_space)))
                return BLANK;
        return lookalike_at(text);
}
