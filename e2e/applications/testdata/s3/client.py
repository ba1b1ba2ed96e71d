"""Uses a bucket with the AWS SDK, whose signatures cover the host, the path, the query and some headers."""
import os
import sys
import urllib.request

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

BUCKET = os.environ["PHASE"]
ODD_KEYS = [
    "a space+plus", "100%", "encoded%2Fslash%2e%2e", "q?a=1&b#c", "semi;colon,:@$", "[({'\"<*>!~^|`})]",
    "back\\slash", "größe/日本語/🙂", "tab\tkey", "line\nfeed", "carriage\rreturn", "dots../.hidden/..;x",
]
OBJECTS = {"plain": b"text", "empty": b"", "folder/": b"", "large": os.urandom(2 << 20)}
OBJECTS.update({key: key.encode() for key in ODD_KEYS})
failures = []


def connect(secret):
    # Retries would hide failed requests.
    config = Config(signature_version="s3v4", s3={"addressing_style": "path"}, retries={"total_max_attempts": 1})
    return boto3.client(
        "s3", endpoint_url="https://" + os.environ["PUBLIC_HOST"], verify=os.environ["SSL_CERT_FILE"],
        region_name="us-east-1", aws_access_key_id="test-user", aws_secret_access_key=secret, config=config)


def check(what, want, call):
    """Compares the result of a call, or its S3 error code, with want."""
    try:
        got = call()
    except ClientError as error:
        got = error.response["Error"]["Code"]
    if got != want:
        failures.append(what)
        print(f"{what}: got {got!r:.400}, want {want!r:.400}")


def read(key):
    return s3.get_object(Bucket=BUCKET, Key=key)["Body"].read()


def round_trip(key, body):
    s3.put_object(Bucket=BUCKET, Key=key, Body=body)
    return s3.head_object(Bucket=BUCKET, Key=key)["ContentLength"], read(key)


def multipart_round_trip(key, body):
    upload = {"Bucket": BUCKET, "Key": key}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    etag = s3.upload_part(PartNumber=1, Body=body, **upload)["ETag"]
    s3.complete_multipart_upload(MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]}, **upload)
    return read(key)


def read_presigned(key):
    return urllib.request.urlopen(s3.generate_presigned_url("get_object", {"Bucket": BUCKET, "Key": key})).read()


def list_keys():
    return sorted(item["Key"] for item in s3.list_objects_v2(Bucket=BUCKET).get("Contents", []))


s3 = connect("test-password")
s3.create_bucket(Bucket=BUCKET)
check("wrong secret", "SignatureDoesNotMatch", connect("wrong-password").list_buckets)
for key, body in OBJECTS.items():
    check(f"object {key!r}", (len(body), body), lambda: round_trip(key, body))
check("listing", sorted(OBJECTS), list_keys)
check("presigned URL", b"a space+plus", lambda: read_presigned("a space+plus"))
check("multipart upload", b"part", lambda: multipart_round_trip("multipart", b"part"))
for key in list_keys():
    s3.delete_object(Bucket=BUCKET, Key=key)
s3.delete_bucket(Bucket=BUCKET)
sys.exit(1 if failures else 0)
