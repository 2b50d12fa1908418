namespace MultiDc.Routing.Certificates;

/// <summary>What is wrong with a certificate or its file.</summary>
internal enum CertificateFault
{
    /// <summary>The file does not exist, cannot be read, or holds something else.</summary>
    Unreadable,

    /// <summary>There is none.</summary>
    Missing,

    /// <summary>The key belongs to another certificate.</summary>
    OtherKey,

    /// <summary>It is not valid any more, or one of its CAs is not.</summary>
    Expired,

    /// <summary>It is not valid yet, or one of its CAs is not.</summary>
    NotYetValid,

    /// <summary>None of the trusted CAs has issued it.</summary>
    UnknownAuthority,

    /// <summary>It is not for what it was used for: servers or clients.</summary>
    WrongUsage,

    /// <summary>It has another name than the expected one.</summary>
    WrongName,

    /// <summary>Its serial number is among the revoked ones.</summary>
    Revoked,

    /// <summary>Nobody has looked at it, because too many others come at the same time.</summary>
    TooMany,

    /// <summary>Something else, which .NET reports.</summary>
    Other,
}

/// <summary>Why a certificate is refused.</summary>
/// <param name="Fault">What is wrong.</param>
/// <param name="Text">The same for an operator. It continues a sentence that begins with "the certificate".</param>
internal sealed record CertificateProblem(CertificateFault Fault, string Text);

/// <summary>A file with certificates cannot be used.</summary>
/// <param name="fault">What is wrong.</param>
/// <param name="message">The same for an operator, with the name of the file.</param>
/// <param name="inner">The cause.</param>
internal sealed class CertificateFileException(CertificateFault fault, string message, Exception? inner = null) : Exception(message, inner)
{
    public CertificateFault Fault { get; } = fault;
}
