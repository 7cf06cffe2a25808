import{j as r,l as o}from"./chunk-RW6TGM7Q.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
