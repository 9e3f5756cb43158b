"""Chooses the node to ask, and carries requests to it."""
