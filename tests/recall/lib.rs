//! The recall of every index on real data, with floors that no change may go below.
