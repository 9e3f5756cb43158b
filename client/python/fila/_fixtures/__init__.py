"""The parts of fila.testing."""
