"""Terminal input and output: messages, progress, results, key presses and signals."""
