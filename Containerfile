# An image with ycsbpy, for Kubernetes and other places without a compiler:
#
#     podman build -t ycsbpy .
FROM docker.io/library/python:3.14-bookworm AS build
WORKDIR /source
COPY . .
# What pip installs: this folder, or for a release, the tested wheel in the folder WHEELS.
ARG WHEELS=
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN if [ -z "$WHEELS" ]; then .ci/install-gcc /opt/gcc; fi
ENV PATH=/opt/gcc/bin:$PATH
RUN package=. && if [ -n "$WHEELS" ]; then package=$(ls "$WHEELS"/ycsbpy-*-cp314-*_"$(uname -m)".whl); fi && \
    YCSBPY_STATIC=1 pip install --no-cache-dir --prefix /installed --find-links "${WHEELS:-.}" "$package[fleet,mysql,pg,redis,mongodb]"

FROM docker.io/library/python:3.14-slim-bookworm
COPY --from=build /installed /usr/local
RUN useradd --create-home --uid 10001 ycsbpy
USER 10001
WORKDIR /home/ycsbpy
ENTRYPOINT ["ycsbpy"]
