// Merges the lists that the blocks of a search have kept for each query.
//
// Plainly: out[query] = the k least of all its lists, in order. One block a query; what
// is not below the threshold is passed over, the others are collected and cut to the k
// nearest whenever a step finds no room.
//
// A single query has up to eight lists for each multiprocessor, and its block waits for
// memory in every step. So a step reads from eight lists at once.
#include "common.cuh"

static const u32 SELECT_LISTS = 8;
static const u32 SELECT_K_MAX = 2048;
// Places to collect in: the greatest k and a whole step fit.
static const u32 SELECT_CAPACITY = SELECT_K_MAX + SELECT_LISTS * THREADS;

struct SelectArgs {
    const u64* lists;  // [query][list][capacity]
    const u32* counts; // [query][list]
    u64* out;          // [query][k], FARTHEST where there are fewer
    u32 list_count, capacity, k;
};

// Leaves the k least of `collected`, sorted; how many there are.
DEVICE u32 cut(u64* collected, u32 count, u32 k) {
    u32 size = power_of_two(count);
    for (u32 at = count + thread_at(); at < size; at += THREADS) collected[at] = FARTHEST;
    sync_block();
    sort<BlockTeam>(collected, size);
    return least(count, k);
}

// Takes places for a thread's rows that are below the threshold, from `first` on. Returns
// how many places are taken when all threads have theirs.
DEVICE u32 take_places(const u64 (&rows)[SELECT_LISTS], u64 threshold, u32* count, u32& first) {
    u32 wanted = 0;
#pragma unroll
    for (u32 list = 0; list < SELECT_LISTS; list++) wanted += rows[list] < threshold;
    first = wanted > 0 ? atomic_add(count, wanted) : 0;
    sync_block();
    u32 taken = *count;
    sync_block();
    return taken;
}

DEVICE void select_topk(const SelectArgs& args) {
    SHARED u64 collected[SELECT_CAPACITY];
    SHARED u32 count;
    if (thread_at() == 0) count = 0;
    sync_block();
    // The same in all threads.
    u32 held = 0;
    u64 threshold = FARTHEST;
    for (u32 group = 0; group < args.list_count; group += SELECT_LISTS) {
        u64 first_list = (u64)block_x() * args.list_count + group;
        u32 lengths[SELECT_LISTS], longest = 0;
#pragma unroll
        for (u32 list = 0; list < SELECT_LISTS; list++) {
            lengths[list] = group + list < args.list_count ? args.counts[first_list + list] : 0;
            longest = lengths[list] > longest ? lengths[list] : longest;
        }
        for (u32 step = 0; step < longest; step += THREADS) {
            u32 at = step + thread_at(), place;
            u64 rows[SELECT_LISTS];
#pragma unroll
            for (u32 list = 0; list < SELECT_LISTS; list++)
                rows[list] = at < lengths[list] ? args.lists[(first_list + list) * args.capacity + at] : FARTHEST;
            u32 taken = take_places(rows, threshold, &count, place);
            if (taken > SELECT_CAPACITY) {
                // More than SELECT_K_MAX are held, so k are left.
                held = cut(collected, held, args.k);
                threshold = collected[held - 1];
                if (thread_at() == 0) count = held;
                sync_block();
                taken = take_places(rows, threshold, &count, place);
            }
#pragma unroll
            for (u32 list = 0; list < SELECT_LISTS; list++)
                if (rows[list] < threshold) collected[place++] = rows[list];
            held = taken;
        }
    }
    u32 kept = cut(collected, held, args.k);
    for (u32 at = thread_at(); at < args.k; at += THREADS)
        args.out[(u64)block_x() * args.k + at] = at < kept ? collected[at] : FARTHEST;
}

KERNEL(select_topk_merge)(SelectArgs args) { select_topk(args); }
