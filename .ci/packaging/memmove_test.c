/* Tests memmove.c with each size up to beyond its last threshold. Compile it with -fno-builtin. */

#include <assert.h>
#include <string.h>

enum { MAX_SIZE = 1100, MARGIN = 40, SOURCE = MAX_SIZE + 2 * MARGIN, LENGTH = 3 * SOURCE };

static unsigned char original[LENGTH], area[LENGTH];

static void check_move(int to, int size) {
    for (int at = 0; at < LENGTH; at++) {
        area[at] = original[at];
    }
    assert(memmove(area + to, area + SOURCE, size) == area + to);
    for (int at = 0; at < LENGTH; at++) {
        assert(area[at] == original[at >= to && at < to + size ? SOURCE + at - to : at]);
    }
}

int main(void) {
    for (int at = 0; at < LENGTH; at++) {
        original[at] = at * 97 % 251;
    }
    for (int size = 0; size <= MAX_SIZE; size++) {
        /* The areas overlap almost completely, barely, or not at all. */
        for (int shift = -MARGIN; shift <= MARGIN; shift++) {
            check_move(SOURCE + shift, size);
            check_move(SOURCE - size + shift, size);
            check_move(SOURCE + size + shift, size);
        }
    }
}
