# The manual as a site with navigation and search. With Debian's mkdocs: "mkdocs serve", or "mkdocs build".
site_name: Faering
site_dir: build-site
strict: true # a link to a missing page fails the build
theme:
  name: mkdocs # Debian 12's other theme lacks its scripts
  highlightjs: false # it would be loaded from another site
plugins: [search]
hooks: [tools/site_search.py]
markdown_extensions:
  - toc: {permalink: true}
nav:
  - Overview: index.md
  - Guides:
      - one-server.md
      - own-application.md
      - high-availability.md
  - Tutorials:
      - first-application.md
      - local-machines.md
      - first-service.md
  - Explanation:
      - concepts.md
      - security.md
  - How-to:
      - Machines:
          - install.md
          - firewall.md
          - maintain.md
          - laptop.md
          - host.md
      - Applications:
          - applications.md
          - push.md
          - previews.md
          - entrance.md
          - secrets.md
          - coming-from.md
      - Data:
          - data.md
          - backups.md
          - recovery.md
          - mirror.md
          - postgres.md
          - xfs.md
      - Problems:
          - monitoring.md
          - illness.md
          - troubleshooting.md
  - Reference:
      - commands/README.md
      - compose.md
      - deploy-reference.md
      - deploy-key-reference.md
      - data-reference.md
      - entrance-reference.md
      - status.md
      - units.md
      - containers.md
      - store.md
      - boot.md
      - host-reference.md
      - contexts.md
      - packages.md
      - settings.md
      - limits.md
      - performance.md
      - upgrade.md
  - Developers:
      - ARCHITECTURE.md
      - HACKING.md
      - RELEASING.md
      - formats/README.md
