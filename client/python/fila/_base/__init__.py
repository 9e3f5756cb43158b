"""What all other parts use: checks of arguments, encoding, ids, time, threads and child processes."""
