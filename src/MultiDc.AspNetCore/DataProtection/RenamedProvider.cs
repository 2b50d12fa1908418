using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;

namespace MultiDc.AspNetCore.DataProtection;

/// <summary>Protects under the application's name, and also reads what the same keys have protected under its former name.</summary>
internal sealed class RenamedProvider(IDataProtectionProvider current, IDataProtectionProvider former) : IDataProtectionProvider
{
    public IDataProtector CreateProtector(string purpose) =>
        new Protector((IPersistedDataProtector)current.CreateProtector(purpose), (IPersistedDataProtector)former.CreateProtector(purpose));

    private sealed class Protector(IPersistedDataProtector current, IPersistedDataProtector former) : IPersistedDataProtector
    {
        public IDataProtector CreateProtector(string purpose) => new RenamedProvider(current, former).CreateProtector(purpose);

        public byte[] Protect(byte[] plaintext) => current.Protect(plaintext);

        public byte[] Unprotect(byte[] protectedData) => DangerousUnprotect(protectedData, ignoreRevocationErrors: false, out _, out _);

        public byte[] DangerousUnprotect(byte[] protectedData, bool ignoreRevocationErrors, out bool requiresMigration, out bool wasRevoked)
        {
            // If the keys could not be loaded, the cause is of another type, and a second attempt would only wait again.
            try
            {
                return current.DangerousUnprotect(protectedData, ignoreRevocationErrors, out requiresMigration, out wasRevoked);
            }
            catch (CryptographicException exception) when (exception.GetBaseException() is CryptographicException)
            {
                requiresMigration = true;
            }

            // A key does not tell under which name it was used. So the start cannot notice that the folder has changed.
            try
            {
                return former.DangerousUnprotect(protectedData, ignoreRevocationErrors, out _, out wasRevoked);
            }
            catch (CryptographicException exception)
            {
                throw new CryptographicException(
                    $"{exception.Message} (If the application ran in another folder before its keys moved to MultiDc, pass that folder "
                    + "with its last slash to SetApplicationName.)",
                    exception);
            }
        }
    }
}
