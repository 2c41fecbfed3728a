"""The life of a job: its settings, its cluster and driver, its guards, its phases and its reports."""
