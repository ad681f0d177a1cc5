FROM debian:13-slim

# The user comes first, so that the owner of the data has the same number in every build.
RUN export DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 \
    && apt-get update \
    && apt-get install --yes --no-install-recommends passwd \
    && useradd --system --uid 999 --user-group --home-dir /var/lib/postgresql postgres \
    && mkdir -p /etc/postgresql-common \
    && echo "create_main_cluster = false" >/etc/postgresql-common/createcluster.conf \
    && apt-get install --yes --no-install-recommends locales patroni postgresql-17 python3-etcd tini \
    && localedef --inputfile=en_US --charmap=UTF-8 en_US.UTF-8 \
    && rm -r /var/lib/apt/lists/*

# Further packages of Debian, such as extensions.
ARG POSTGRES_PACKAGES=
RUN [ -z "$POSTGRES_PACKAGES" ] || { export DEBIAN_FRONTEND=noninteractive \
    && apt-get update \
    && apt-get install --yes --no-install-recommends --no-remove $POSTGRES_PACKAGES \
    && rm -r /var/lib/apt/lists/*; }

COPY --chmod=755 member /opt/member
# A checkout on Windows may have changed the line ends.
RUN find /opt/member -maxdepth 1 -type f -exec sed -i 's/\r$//' {} +

ENV PATH=/opt/member:/usr/lib/postgresql/17/bin:/usr/bin LANG=en_US.UTF-8 PATRONICTL_CONFIG_FILE=/run/postgresql/patroni.yml
USER postgres
VOLUME /var/lib/postgresql

# A deploy waits for a clone as long as the start period lasts. Meanwhile the role db-complete keeps the status red.
# The retries outlast a takeover, in which the standbys have not failed.
HEALTHCHECK --interval=5s --timeout=5s --retries=6 --start-period=3600s --start-interval=1s CMD ["check", "ready"]
CMD ["tini", "--", "member.py"]
