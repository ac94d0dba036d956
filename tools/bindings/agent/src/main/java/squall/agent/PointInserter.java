package squall.agent;

import java.util.HashSet;
import java.util.Set;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.FieldVisitor;
import org.objectweb.asm.Label;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;

/** Adds a switch point before each lock, field write, read of a volatile field and call of java.util.concurrent. */
final class PointInserter extends ClassVisitor {
  private final Set<String> volatileFields = new HashSet<>();
  private String className;
  private boolean hasPoints;

  private PointInserter(ClassVisitor next) {
    super(Opcodes.ASM9, next);
  }

  /** Returns null if the class needs no point. */
  static byte[] rewrite(byte[] bytes) {
    ClassWriter writer = new ClassWriter(0);
    PointInserter inserter = new PointInserter(writer);
    new ClassReader(bytes).accept(inserter, 0);
    return inserter.hasPoints ? writer.toByteArray() : null;
  }

  @Override
  public void visit(int version, int access, String name, String signature, String parent, String[] interfaces) {
    className = name;
    super.visit(version, access, name, signature, parent, interfaces);
  }

  @Override
  public FieldVisitor visitField(int access, String name, String type, String signature, Object value) {
    if ((access & Opcodes.ACC_VOLATILE) != 0) volatileFields.add(name);
    return super.visitField(access, name, type, signature, value);
  }

  @Override
  public MethodVisitor visitMethod(int access, String name, String type, String signature, String[] thrown) {
    MethodVisitor next = super.visitMethod(access, name, type, signature, thrown);
    // No other thread sees an object or a class that is being initialised.
    return name.startsWith("<") ? next : new InMethod(next, name, (access & Opcodes.ACC_SYNCHRONIZED) != 0);
  }

  private final class InMethod extends MethodVisitor {
    private final String method;
    private final boolean isSynchronized;
    private int line;

    InMethod(MethodVisitor next, String method, boolean isSynchronized) {
      super(Opcodes.ASM9, next);
      this.method = method;
      this.isSynchronized = isSynchronized;
    }

    private void addPoint() {
      hasPoints = true;
      super.visitLdcInsn(SwitchPoints.add(className.replace('/', '.') + "." + method + (line > 0 ? ":" + line : "")));
      super.visitMethodInsn(Opcodes.INVOKESTATIC, "squall/agent/SwitchPoints", "pass", "(I)V", false);
    }

    // The thread holds the method's lock there, and may go on to take another.
    @Override
    public void visitCode() {
      super.visitCode();
      if (isSynchronized) addPoint();
    }

    @Override
    public void visitLineNumber(int number, Label start) {
      line = number;
      super.visitLineNumber(number, start);
    }

    @Override
    public void visitInsn(int code) {
      if (code == Opcodes.MONITORENTER) addPoint();
      super.visitInsn(code);
    }

    @Override
    public void visitFieldInsn(int code, String owner, String name, String type) {
      boolean writes = code == Opcodes.PUTFIELD || code == Opcodes.PUTSTATIC;
      if (writes || (owner.equals(className) && volatileFields.contains(name))) addPoint();
      super.visitFieldInsn(code, owner, name, type);
    }

    @Override
    public void visitMethodInsn(int code, String owner, String name, String type, boolean isInterface) {
      if (owner.startsWith("java/util/concurrent/") && code != Opcodes.INVOKESPECIAL && !owner.endsWith("/TimeUnit")) addPoint();
      super.visitMethodInsn(code, owner, name, type, isInterface);
    }

    @Override
    public void visitMaxs(int stack, int locals) {
      super.visitMaxs(stack + 1, locals);
    }
  }
}
