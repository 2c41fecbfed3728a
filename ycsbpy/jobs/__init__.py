"""Takes a job (one load or one run) through validation, table preparation, its phases and its reports."""
