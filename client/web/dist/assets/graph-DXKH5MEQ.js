import{g as a,h as b}from"./chunk-QBWDYUY4.js";import"./chunk-RBW4NOWH.js";export{b as Graph,a as pollMs};
