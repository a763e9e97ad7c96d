# The settings of the manual's site. build.py adds the navigation.
site_name: Vicinal
site_description: A vector database for similarity, full-text and hybrid search
docs_dir: pages
# Pages are files, so that the site also works without a server.
use_directory_urls: false
theme:
  # No request goes to another site.
  font: false
  features: [navigation.tabs, navigation.footer, content.code.copy, search.highlight]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default }
    - { media: "(prefers-color-scheme: dark)", scheme: slate }
extra_css: [site.css]
markdown_extensions:
  - tables
  - toc: { permalink: true }
  - pymdownx.highlight
  - pymdownx.superfences
