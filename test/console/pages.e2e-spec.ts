/** The cases that leave all three members running. They share one cluster. */
import.meta.glob('./cases/*.ts', { eager: true });
