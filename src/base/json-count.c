/* One pass over the text: each container has one value for every comma, and one more unless it is empty. */
#include "base/json-count.h"

static bool is_blank(char c) {
        return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

size_t json_count_values(Slice text) {
        bool in_string = false, just_opened = false;
        size_t count = 1;

        for (size_t i = 0; i < text.length; i++) {
                const char c = text.data[i];

                if (in_string) {
                        in_string = c != '"';
                        i += c == '\\';
                        continue;
                }
                if (is_blank(c))
                        continue;
                count += c == ',' || (just_opened && c != ']' && c != '}');
                just_opened = c == '[' || c == '{';
                in_string = c == '"';
        }
        return count;
}
