/*
 * The part of Node-API that the addon uses. Its ABI is stable, and many installations of Node.js lack the headers.
 * Each function returns 0 on success. Source: https://nodejs.org/api/n-api.html
 */
#ifndef DSH_NODE_API_H
#define DSH_NODE_API_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct napi_env *napi_env;
typedef struct napi_value *napi_value;
typedef struct napi_callback_info *napi_callback_info;
/* A function that JavaScript calls. A result of NULL is `undefined`. */
typedef napi_value (*napi_callback)(napi_env, napi_callback_info);

int napi_create_array(napi_env, napi_value *result);
int napi_create_function(napi_env, const char *name, size_t length, napi_callback, void *data,
                         napi_value *result);
int napi_create_int64(napi_env, int64_t value, napi_value *result);
int napi_create_string_utf8(napi_env, const char *text, size_t length, napi_value *result);
int napi_get_buffer_info(napi_env, napi_value buffer, void **data, size_t *length);
int napi_get_cb_info(napi_env, napi_callback_info, size_t *argc, napi_value *argv, napi_value *self,
                     void **data);
int napi_get_value_int32(napi_env, napi_value value, int32_t *result);
int napi_get_value_int64(napi_env, napi_value value, int64_t *result);
int napi_is_buffer(napi_env, napi_value value, bool *result);
int napi_set_element(napi_env, napi_value object, uint32_t index, napi_value value);
int napi_set_named_property(napi_env, napi_value object, const char *name, napi_value value);

#endif
