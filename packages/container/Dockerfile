# The build context has the static program as linux-amd64/kafka-playground, linux-arm64/kafka-playground, or both, each beside the licences.
FROM scratch
ARG TARGETARCH
COPY linux-$TARGETARCH/ /
ENV PLAYGROUND_LISTEN=0.0.0.0
EXPOSE 8080 9092 9093 9094
USER 65534:65534
ENTRYPOINT ["/kafka-playground"]
CMD ["serve"]
