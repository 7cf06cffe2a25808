import{ja as r,ka as o}from"./chunk-XVI4NBYF.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
