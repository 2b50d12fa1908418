using System.ComponentModel;
using MultiDc.Access;

namespace MultiDc.Server.Hosting;

/// <summary>How a silo checks what its callers may do.</summary>
public sealed class AccessOptions
{
    /// <summary>
    /// Whether the silo checks user permissions. <see cref="AccessMode.Report"/> only logs and counts what it would refuse. Anything but
    /// <see cref="AccessMode.Off"/> needs a <see cref="MultiDcOptions.SiloKey"/>. Default: <see cref="AccessMode.Enforce"/> with TLS,
    /// unless <see cref="MultiDcOptions.Insecure"/> is true. Otherwise <see cref="AccessMode.Off"/>.
    /// </summary>
    public AccessMode Mode
    {
        get;
        set
        {
            field = value;
            HasMode = true;
        }
    }

    /// <summary>
    /// The users who have all permissions regardless of their roles, identified by the common names of their certificates. Default:
    /// <c>admin</c>.
    /// </summary>
    public IList<string> Administrators { get; init; } = [];

    /// <summary>
    /// The interfaces of Orleans' own grains that clients may call, by their full names. A name that ends with <c>*</c> matches all names
    /// with that prefix. For example, an application whose clients use streams needs <c>Orleans.Streams.*</c>. The grains of MultiDc and
    /// of the application need no entry. Default: none.
    /// </summary>
    public IList<string> OrleansInterfaces { get; init; } = [];

    /// <summary>
    /// True to believe what clients say about the senders of their messages. Then a client with altered libraries can speak as if it were a
    /// silo. Use it only if a later version of Orleans has another format of messages, and clients are refused because of that. Default:
    /// false.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool UnsafeSenders { get; set; }

    /// <summary>False if neither the configuration nor code has chosen a <see cref="Mode"/>.</summary>
    internal bool HasMode { get; set; }
}
