# docker build -t squall . && docker run --name squall -p 8080:8080 -v squall:/var/lib/squall squall
FROM scratch
ADD @ROOTFS@ /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin SQUALL_LISTEN__COMBINED=0.0.0.0:8080
# For `docker exec squall st2 …`.
ENV ST2_BASE_URL=http://127.0.0.1:8080
VOLUME /var/lib/squall
EXPOSE 8080
STOPSIGNAL SIGTERM
ENTRYPOINT ["squall"]
CMD ["server", "--config", "/etc/squall/squall.toml"]
