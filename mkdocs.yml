# The manual as a site with navigation and search. With Debian's mkdocs: "mkdocs serve", or "mkdocs build".
site_name: Faering
site_dir: build-site
strict: true # a link to a missing page fails the build
theme:
  name: readthedocs
  highlightjs: false # it would be loaded from another site
extra_css: [site.css]
plugins: [search]
markdown_extensions:
  - toc: {permalink: true}
nav:
  - Overview: index.md
  - Tutorials:
      - first-application.md
      - local-machines.md
      - first-service.md
  - Explanation:
      - concepts.md
      - security.md
  - "How-to: machines":
      - install.md
      - maintain.md
      - laptop.md
      - host.md
  - "How-to: applications":
      - applications.md
      - push.md
      - entrance.md
      - secrets.md
      - coming-from.md
  - "How-to: data":
      - data.md
      - recovery.md
      - postgres.md
  - "How-to: problems":
      - monitoring.md
      - troubleshooting.md
  - Reference:
      - commands/README.md
      - compose.md
      - status.md
      - units.md
      - containers.md
      - store.md
      - boot.md
      - settings.md
      - limits.md
      - performance.md
      - upgrade.md
  - For developers:
      - ARCHITECTURE.md
      - HACKING.md
      - RELEASING.md
      - formats/README.md
