import{g as a,h as b}from"./chunk-YBJKUM7C.js";import"./chunk-KFI22FOS.js";export{b as Graph,a as pollMs};
