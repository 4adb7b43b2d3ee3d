# Publishes the site and its documentation to GitHub Pages. docs/guides/publish.md says how to enable it.
name: Pages
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
  pages: write
  id-token: write
concurrency:
  group: pages
  cancel-in-progress: true
jobs:
  publish:
    runs-on: ubuntu-latest
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v6
      - id: pages
        uses: actions/configure-pages@v5
      - run: cargo xtask dist --page
        env:
          SITE_URL: ${{ steps.pages.outputs.base_url }}
      - run: cargo install mdbook --version 0.5.2 --locked
      - run: cargo xtask docs
      - uses: actions/upload-pages-artifact@v5
        with:
          path: dist
      - id: deployment
        uses: actions/deploy-pages@v5
