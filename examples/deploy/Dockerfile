# From the repository root: docker build -f examples/deploy/Dockerfile -t lograft .

# This image has python3, make and g++, which the addon needs.
FROM node:24-bookworm AS build
WORKDIR /src
COPY . .
RUN npm pack && npm install --global --prefix ./installed ./lograft-*.tgz

FROM node:24-bookworm-slim
COPY --from=build /src/installed /opt/lograft
# A new named volume takes its owner from this directory.
RUN install -d -o 10001 -g 10001 -m 0750 /var/lib/lograft
ENV PATH=/opt/lograft/bin:$PATH
ENV LOGRAFT_DATA_DIR=/var/lib/lograft
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 10001:10001
# Kafka, peers, HTTP
EXPOSE 9092 9193 9293
ENTRYPOINT ["lograft"]
CMD ["--help"]
