using System.IO.Hashing;
using System.Text;

namespace MultiDc.Grains;

/// <summary>Names the caller's datacenter in a request. A number costs each request less than the name.</summary>
internal static class RequestOrigin
{
    /// <summary>The origin of a request that names none, or that does not fit into the table of origins.</summary>
    public const uint Unknown = 0;

    public static uint Of(DatacenterId datacenter) =>
        datacenter.Value is { } name ? XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(name)) | 1 : Unknown;
}
