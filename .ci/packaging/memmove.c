/* Replaces musl's memmove and memcpy in the packages for x86-64 Linux.
 *
 * musl starts a string instruction for each copy. Most of ours have a few bytes, so with musl's functions, `list` and
 * JSON take about a tenth longer (MAKE=--small benches/captures.sh).
 *
 * Compile it with -ffreestanding, or the compiler turns the loops into calls of these functions. */

#include <stddef.h>
#include <stdint.h>

typedef unsigned char byte;
/* Types for loads and stores at any address, in objects of any type. */
typedef uint32_t __attribute__((aligned(1), may_alias)) bytes4;
typedef uint64_t __attribute__((aligned(1), may_alias)) bytes8;
typedef byte __attribute__((vector_size(16), aligned(1), may_alias)) bytes16;

/* The size from which a string instruction is worth the time that it takes to start. */
#define LONG_COPY 1024

/* Copies one to two times the size of a type. It reads all before it writes, so the areas may overlap. */
#define COPY_ENDS(type)                                          \
    do {                                                         \
        type head = *(const type *)from;                         \
        type tail = *(const type *)(from + size - sizeof(type)); \
        *(type *)to = head;                                      \
        *(type *)(to + size - sizeof(type)) = tail;              \
    } while (0)

static inline __attribute__((always_inline)) void copy_short(byte *to, const byte *from, size_t size) {
    if (size >= 16) {
        COPY_ENDS(bytes16);
    } else if (size >= 8) {
        COPY_ENDS(bytes8);
    } else if (size >= 4) {
        COPY_ENDS(bytes4);
    } else if (size > 0) {
        byte middle = from[size / 2];
        COPY_ENDS(byte);
        to[size / 2] = middle;
    }
}

void *memmove(void *destination, const void *source, size_t size) {
    byte *to = destination;
    const byte *from = source;
    if (size <= 32) {
        copy_short(to, from, size);
    } else if ((uintptr_t)to - (uintptr_t)from < size) {
        /* The destination begins inside the source, so the end must be copied first. */
        for (; size > 32; size -= 32) {
            copy_short(to + size - 32, from + size - 32, 32);
        }
        copy_short(to, from, size);
    } else if (size >= LONG_COPY && (uintptr_t)from - (uintptr_t)to >= size) {
        __asm__ volatile("rep movsb" : "+D"(to), "+S"(from), "+c"(size) : : "memory");
    } else {
        for (; size > 32; size -= 32, to += 32, from += 32) {
            copy_short(to, from, 32);
        }
        copy_short(to, from, size);
    }
    return destination;
}

void *memcpy(void *, const void *, size_t) __attribute__((alias("memmove")));
