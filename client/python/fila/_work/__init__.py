"""Runs workers: takes tasks, calls their handlers, and settles them."""
