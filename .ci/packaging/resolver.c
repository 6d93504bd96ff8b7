/* Linked into the static program for Linux.
 *
 * Even a static glibc loads the modules that /etc/nsswitch.conf names, such as myhostname or mdns4. They belong to the
 * system's glibc, and can crash a program that contains another version. The services files and dns are built in since
 * glibc 2.34, so the program resolves host names with those alone. */

#include <nss.h>

#if !__GLIBC_PREREQ(2, 34)
#error "an older glibc cannot resolve host names without its shared libraries"
#endif

__attribute__((constructor)) static void use_built_in_services(void) {
    __nss_configure_lookup("hosts", "files dns");
}
