/* One queue for the whole process: all its pulls and pushes share the network and the disk. */
#include "containers/image/layer-turn.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <time.h>

#include "base/str.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static List queue = {&queue, &queue};

/* Turns that wait for another one with their key take no place. */
static bool has_come(const LayerTurn *turn) {
        unsigned ahead = 0;

        for (ListNode *node = queue.next; node != &turn->link; node = node->next) {
                assert(node != &queue);
                ahead += container_of(node, LayerTurn, link)->is_first;
        }
        return turn->is_first && ahead < LAYER_TURNS_MAX;
}

static LayerTurn *find(const char *key) {
        list_foreach (&queue, node) {
                LayerTurn *turn = container_of(node, LayerTurn, link);

                if (str_equals(turn->key, key))
                        return turn;
        }
        return NULL;
}

bool layer_turn_ask(LayerTurn *turn, const char *key) {
        bool come;

        (void)pthread_mutex_lock(&lock);
        *turn = (LayerTurn){.key = key, .is_first = !find(key)};
        list_append(&queue, &turn->link);
        come = has_come(turn);
        (void)pthread_mutex_unlock(&lock);
        return come;
}

int layer_turn_wait(LayerTurn *turn, bool (*cancelled)(void *userdata), void *userdata) {
        bool come;

        (void)pthread_mutex_lock(&lock);
        while (!(come = has_come(turn)) && !cancelled(userdata)) {
                struct timespec until;

                (void)clock_gettime(CLOCK_MONOTONIC, &until);
                until.tv_sec++; /* nobody signals a cancellation */
                (void)pthread_cond_clockwait(&changed, &lock, CLOCK_MONOTONIC, &until);
        }
        (void)pthread_mutex_unlock(&lock);
        return come ? 0 : -ECANCELED;
}

void layer_turn_end(LayerTurn *turn) {
        LayerTurn *next;

        if (!turn->key)
                return;
        (void)pthread_mutex_lock(&lock);
        list_unlink(&turn->link);
        next = find(turn->key);
        if (next)
                next->is_first = true;
        (void)pthread_cond_broadcast(&changed);
        (void)pthread_mutex_unlock(&lock);
        turn->key = NULL;
}
