# The image of the media server: the grid's image with MediaMTX. Build that one first, then:
#   docker build -f deploy/container/video.Containerfile -t spacegrid-video deploy/container
FROM docker.io/bluenviron/mediamtx:1.17.1 AS mediamtx

FROM spacegrid
COPY --from=mediamtx /mediamtx /usr/bin/
EXPOSE 8889 8189 8189/udp 8888 9996 1935
HEALTHCHECK --interval=5s --timeout=3s CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8889"]
