"""The logic of each call, without input and output. Both clients share it."""
