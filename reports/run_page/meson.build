run_page_sources = []
