"""The parts of run.py. rows.py lists what it measures, `measures` says how, and `drivers` has the clients."""
